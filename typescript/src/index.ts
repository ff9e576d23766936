// The entry point "shoal". It needs only `fetch`, so it runs in Node.js, browsers and workers.

export type * as api from "./api.ts";
export type { Answer, Citation, CitationCheck } from "./api.ts";
export { Collection } from "./collection.ts";
export type { Caller, CallOptions, ReadOptions } from "./connection.ts";
export type { Embedder, EmbedderChoice, Vector } from "./embedder.ts";
export {
  AlreadyExists,
  Denied,
  type ErrorCode,
  InvalidRequest,
  NotFound,
  RateLimited,
  ShoalError,
  TimedOut,
  Unavailable,
  VersionMismatch,
} from "./errors.ts";
export type * from "./records.ts";
export { type CollectionOptions, type CreateOptions, Shoal, type ShoalOptions } from "./shoal.ts";
