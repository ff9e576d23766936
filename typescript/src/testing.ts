// The entry point "shoal/testing": a temporary database for tests. It needs Node.js.

/// <reference lib="esnext.disposable" preserve="true" />

import { type Server, type ServerOptions, startServer } from "./server.ts";
import { Shoal, type ShoalOptions } from "./shoal.ts";

export type TemporaryOptions = ServerOptions & Omit<ShoalOptions, "apiKey">;

/** An empty database with a server of its own. Both are gone after `close`, or at the exit. */
export class TemporaryShoal extends Shoal {
  /** The server's address, for other clients. */
  readonly url: string;
  /** The key that other clients need. */
  readonly apiKey: string;
  readonly #server: Server;

  constructor(server: Server, options: ShoalOptions) {
    super(server.url, { ...options, apiKey: server.apiKey });
    this.url = server.url;
    this.apiKey = server.apiKey;
    this.#server = server;
  }

  close(): Promise<void> {
    return this.#server[Symbol.asyncDispose]();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Starts `shoald` on a temporary directory. Without `localModels` it has no model. */
export async function openTemporary(options: TemporaryOptions = {}): Promise<TemporaryShoal> {
  return new TemporaryShoal(await startServer(options), options);
}
