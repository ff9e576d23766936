// What can go wrong, in the classes of the Python package.

import type { AskEventError, ErrorReply } from "./api.ts";

/** The server's word for the kind of an error. */
export type ErrorCode = ErrorReply["status"]["code"];

/** An error as the server describes it, in a reply or in a stream. */
export type ErrorDetails = Omit<AskEventError, "type">;

/** The base of all errors of Shoal. */
export class ShoalError extends Error {
  override name = "ShoalError";
  readonly code: ErrorCode | (string & {});
  /** A word that says more than the code, such as `collection_missing`, if there is one. */
  override readonly cause: string | undefined;
  /** The seconds to wait before the call is repeated, if the server has named them. */
  readonly retryAfter: number | undefined;

  constructor(details: ErrorDetails) {
    super(details.message);
    this.code = details.code;
    this.cause = details.cause;
    this.retryAfter = details.retry_after_s;
  }
}

/** The request is wrong; repeating it is no use. */
export class InvalidRequest extends ShoalError {
  override name = "InvalidRequest";
}

/** The document does not have the version that `if_version` names. Read it again. */
export class VersionMismatch extends InvalidRequest {
  override name = "VersionMismatch";
}

/** There is no such collection or document. */
export class NotFound extends ShoalError {
  override name = "NotFound";
}

/** The name is taken. */
export class AlreadyExists extends ShoalError {
  override name = "AlreadyExists";
}

/** A key or a right is missing. */
export class Denied extends ShoalError {
  override name = "Denied";
}

/** The server is away, busy or over a limit: repeat later. A write may have been applied. */
export class Unavailable extends ShoalError {
  override name = "Unavailable";
}

/** A rate limit or a quota has refused the request, here or at a provider. */
export class RateLimited extends Unavailable {
  override name = "RateLimited";
}

/** The time was up. A write may still be applied. */
export class TimedOut extends ShoalError {
  override name = "TimedOut";
}

const CLASS_OF_CODE: Record<string, typeof ShoalError> = {
  invalid_argument: InvalidRequest,
  parse_failed: InvalidRequest,
  validation_failed: InvalidRequest,
  too_big: InvalidRequest,
  not_found: NotFound,
  already_exists: AlreadyExists,
  unauthenticated: Denied,
  denied: Denied,
  busy: Unavailable,
  unavailable: Unavailable,
  not_leader: Unavailable,
  out_of_memory: Unavailable,
  canceled: Unavailable,
  rate_limited: RateLimited,
  timeout: TimedOut,
} satisfies Partial<Record<ErrorCode, unknown>>;

/** These stand in where a reply has no code of Shoal's, as that of a proxy. */
const CODE_OF_STATUS: Record<number, ErrorCode> = {
  400: "invalid_argument",
  401: "unauthenticated",
  403: "denied",
  404: "not_found",
  408: "timeout",
  413: "too_big",
  429: "rate_limited",
  502: "unavailable",
  503: "unavailable",
  504: "timeout",
};

export function errorOf(details: ErrorDetails): ShoalError {
  const kind = details.cause === "version_mismatch" ? VersionMismatch : CLASS_OF_CODE[details.code];
  return new (kind ?? ShoalError)(details);
}

/** An argument that the client itself refuses. */
export function invalid(message: string): InvalidRequest {
  return new InvalidRequest({ code: "invalid_argument", message });
}

/** Shoal's own form of an error, or OpenAI's, which some paths below /v1 have. */
type ErrorBody = Partial<ErrorReply> & { error?: Partial<ErrorDetails> };

function bodyOf(text: string): ErrorBody {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {}; // The text itself becomes the message.
  }
}

/** The error that a reply with a status other than 2xx stands for. */
export function errorOfReply(reply: Response, text: string): ShoalError {
  const { status: own, error: other } = bodyOf(text);
  const told = own?.code ? own : other;
  const message = own?.code ? own.error + (own.at ? ` (at ${own.at})` : "") : other?.message;
  return errorOf({
    code: own?.code ?? CODE_OF_STATUS[reply.status] ?? other?.code ?? "bad_message",
    message: message ?? `HTTP ${reply.status}: ${text.trim() || reply.statusText}`,
    cause: told?.cause,
    retry_after_s: told?.retry_after_s ?? (Number(reply.headers.get("Retry-After")) || undefined),
  });
}
