// Calls the server's HTTP API with the user's key. The key lasts as long as the browser's tab.
import { params } from "./route.js";

const KEY = "shoal.key";
/** So much of a file may have gone before the browser says so. */
const UNDER_WAY_BYTES = 4 << 20;

/** A refusal of the server, or with the status 0 the lack of an answer. */
export class ApiError extends Error {
  /**
   * @param {number} status
   * @param {string} message
   * @param {string} [cause] the server's word that tells errors of one status apart
   */
  constructor(status, message, cause) {
    super(message, { cause });
    this.status = status;
    this.lacksShard = cause === "shard_missing";
  }
}

/** @type {string | undefined} */
let keyOfPage;

/** A page keeps the key that it began with, so an upload that is under way never goes on under another. */
export function storedKey() {
  keyOfPage ??= sessionStorage.getItem(KEY) ?? "";
  return keyOfPage;
}

/** @param {string} key for the next page that is loaded; an empty one signs out */
export function storeKey(key) {
  if (key) sessionStorage.setItem(KEY, key);
  else sessionStorage.removeItem(KEY);
}

let renewKey = async () => storedKey();
/** @type {Promise<void> | undefined} */
let renewal;

/** @param {() => Promise<string>} renew returns the page's key, or a newer one of the same person */
export function keepKeyFresh(renew) {
  renewKey = renew;
}

/** Requests share one renewal, since a refresh token may be good only once. */
export async function freshKeyHeader() {
  renewal ??= renewKey().then((key) => {
    keyOfPage = key;
    renewal = undefined;
  });
  await renewal;
  return keyHeader();
}

/** It emits "refused", with the server's reason, when the server does not take the stored key. */
export const keyEvents = new EventTarget();

/**
 * A header holds bytes, so the key is sent as its UTF-8.
 * @returns {Record<string, string>}
 */
export function keyHeader(key = storedKey()) {
  return key ? { "api-key": String.fromCharCode(...new TextEncoder().encode(key)) } : {};
}

/**
 * A tag for templates that encodes each value as one part of a path or query. It refuses a name that would
 * lead to another path.
 * @param {TemplateStringsArray} parts
 * @param {(string | number)[]} values
 */
export function path(parts, ...values) {
  for (const [i, value] of values.entries()) {
    if (!parts[i].endsWith("/")) continue;
    if (value === "") throw new Error("The name is blank.");
    if (value === "." || value === "..") throw new Error(`A browser cannot send the name “${value}”.`);
  }
  return String.raw({ raw: parts }, ...values.map(encodeURIComponent));
}

/**
 * Returns the query by which a request names the tenant of a document, if that has one.
 * @param {{ tenant?: string }} document
 */
export function tenantQuery({ tenant }) {
  return tenant ? path`?tenant=${tenant}` : "";
}

/**
 * Parses JSON. Integers that a double cannot hold, such as ids, keep their digits.
 * @param {string} text
 */
export function parseJson(text) {
  if (!/(?<![.\d])\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_, value, /** @type {{ source?: string }} */ { source = "" } = {}) =>
    /^-?\d{16,}$/.test(source) && !Number.isSafeInteger(value) ? (JSON.rawJSON?.(source) ?? value) : value,
  );
}

/**
 * @param {number} status
 * @param {string} body
 * @param {string | null} type of the body. The page of a proxy is not shown as a reason.
 */
function refusal(status, body, type) {
  let cause;
  let detail = (!type?.includes("html") && body) || `The server answered with the status ${status}.`;
  try {
    const reply = JSON.parse(body);
    detail = reply.status?.error ?? reply.error?.message ?? body;
    cause = reply.status?.cause;
  } catch {
    // The reason has come as plain text.
  }
  if (status === 401) keyEvents.dispatchEvent(new CustomEvent("refused", { detail }));
  return new ApiError(status, detail, cause);
}

/** Whether the address lets searches go on without shards that do not answer. */
export function acceptsPartial() {
  return params().get("partial") === "true";
}

/** It emits "answered" with each success of `send`, and "lost" when a request gets no answer. */
export const connectionEvents = new EventTarget();

/**
 * Waits for a reply or for its body, and gives a failure of the network a plain message.
 * @template T
 * @param {Promise<T>} transfer
 */
export async function received(transfer) {
  try {
    return await transfer;
  } catch (error) {
    if (!(error instanceof TypeError)) throw error; // It was aborted, or is no JSON.
    connectionEvents.dispatchEvent(new Event("lost"));
    throw new ApiError(0, "The server does not answer.");
  }
}

/**
 * The console's `fetch`. It returns a response of any status.
 * @param {string} target
 * @param {RequestInit} [options]
 */
export function request(target, options) {
  return received(fetch(target, { cache: "no-store", ...options }));
}

/**
 * Sends a request, and returns its response if that is a success.
 * @param {string} method
 * @param {string} target
 * @param {{ body?: unknown, signal?: AbortSignal }} options
 */
export async function send(method, target, { body, signal } = {}) {
  const response = await request(target, {
    method,
    signal,
    headers: {
      "Content-Type": "application/json",
      ...(acceptsPartial() && { "Shoal-Partial": "true" }),
      ...(await freshKeyHeader()),
    },
    body: JSON.stringify(body),
  });
  if (!response.ok) {
    throw refusal(response.status, await received(response.text()), response.headers.get("Content-Type"));
  }
  connectionEvents.dispatchEvent(new Event("answered"));
  return response;
}

/** It emits "partial" when a reply lacks the data of shards, and "pending" when passages lack vectors. */
export const coverageEvents = new EventTarget();

/** @param {{ coverage?: { shards_missing?: number[] } }} reply */
function noteCoverage(reply) {
  if (reply.coverage?.shards_missing) coverageEvents.dispatchEvent(new Event("partial"));
}

/**
 * Sends a request, and returns its whole reply, with what stands beside the result.
 * @param {string} method
 * @param {string} target
 * @param {{ body?: unknown, signal?: AbortSignal }} [options]
 */
export async function wholeReply(method, target, options) {
  return parseJson(await received((await send(method, target, options)).text()));
}

/**
 * Sends a request, and returns the result in its reply.
 * @template T
 * @param {string} method
 * @param {string} target
 * @param {{ body?: unknown, signal?: AbortSignal }} [options]
 * @returns {Promise<T>}
 */
export async function call(method, target, options) {
  const reply = await wholeReply(method, target, options);
  noteCoverage(reply);
  if (reply.result?.backlog && reply.warning) {
    coverageEvents.dispatchEvent(new CustomEvent("pending", { detail: reply.warning }));
  }
  return reply.result ?? reply;
}

/**
 * Yields the text of a response piece by piece, as it comes.
 * @param {Response} response
 */
export async function* pieces(response) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  if (!reader) return;
  for (let piece = await received(reader.read()); !piece.done; piece = await received(reader.read())) {
    yield piece.value;
  }
}

/**
 * Yields the server-sent events of a response, each of which is one line of JSON.
 * @param {Response} response
 * @returns {AsyncGenerator<unknown>}
 */
export async function* events(response) {
  let rest = "";
  for await (const piece of pieces(response)) {
    const lines = (rest + piece).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      if (!line.startsWith("data: ")) continue;
      const event = JSON.parse(line.slice("data: ".length));
      if (event.type === "done") noteCoverage(event);
      yield event;
    }
  }
}

/**
 * Sends a file as the body of a PUT. Only XMLHttpRequest tells how much of it has gone.
 * @template T
 * @param {string} target
 * @param {File} file
 * @param {(share: number) => void} onProgress
 * @param {AbortSignal} signal It is ignored if the server may have the whole file, so that the outcome is known.
 * @returns {Promise<T>}
 */
export async function putFile(target, file, onProgress, signal) {
  const header = await freshKeyHeader();
  signal.throwIfAborted();
  return new Promise((resolve, reject) => {
    const transfer = new XMLHttpRequest();
    transfer.open("PUT", target);
    for (const [name, value] of Object.entries(header)) transfer.setRequestHeader(name, value);
    let sent = 0;
    transfer.upload.onprogress = transfer.upload.onload = ({ loaded, total }) => {
      sent = total > 0 ? loaded / total : 1;
      onProgress(sent);
    };
    signal.addEventListener("abort", () => file.size * (1 - sent) > UNDER_WAY_BYTES && transfer.abort());
    transfer.onabort = () => reject(signal.reason);
    transfer.onerror = () =>
      reject(new ApiError(0, "The file could not be sent: it cannot be opened, or the connection broke."));
    transfer.onload = () => {
      if (transfer.status === 200) resolve(JSON.parse(transfer.responseText).result);
      else
        reject(refusal(transfer.status, transfer.responseText, transfer.getResponseHeader("Content-Type")));
    };
    transfer.send(file);
  });
}
