// What the tests of the client share: a server, an embedder, and a look at the requests.

import assert from "node:assert/strict";
import { type Collection, type Embedder, Shoal, type ShoalError, type ShoalOptions } from "shoal";

/** tests/e2e/test_typescript.py has started this server. Its language model is a mock. */
export const url = process.env.SERVER_URL ?? assert.fail("no SERVER_URL");
export const apiKey = process.env.SERVER_KEY ?? assert.fail("no SERVER_KEY");

export function connect(options: ShoalOptions = {}): Shoal {
  return new Shoal(url, { apiKey, embedder: false, onWarning: assert.fail, ...options });
}

export interface Sent {
  url: URL;
  headers: Headers;
  body: Record<string, unknown>;
}

/** A client that notes its requests. `intercept` may answer one in the place of the server. */
export function watched(
  options: ShoalOptions = {},
  intercept?: (send: () => Promise<Response>, sent: Sent[]) => Promise<Response> | Response,
): [Shoal, Sent[]] {
  const sent: Sent[] = [];
  const db = connect({
    ...options,
    fetch: async (url, init) => {
      const body = JSON.parse(String(init.body));
      sent.push({ url: new URL(url), headers: new Headers(init.headers), body });
      const send = () => fetch(url, init);
      return intercept ? intercept(send, sent) : send();
    },
  });
  return [db, sent];
}

/** Texts are close if they are about the same topics, whatever their words. */
export function topics(name = "topics"): Embedder & { embedded: string[] } {
  const patterns = [/bee|honey/i, /boat|harbour/i, /rain|weather/i];
  const embedded: string[] = [];
  return {
    name,
    embedded,
    async embed(texts) {
      embedded.push(...texts);
      return texts.map((text) => Float32Array.from(patterns, (p) => (p.test(text) ? 1 : 0.01)));
    },
  };
}

export async function idsOf<M extends object>(collection: Collection<M>): Promise<string[]> {
  return Array.fromAsync(collection.records({ order_by: "id" }), ({ id }) => id);
}

/** Returns the error of a call that must fail with this very class. */
export async function failure(call: Promise<unknown>, kind: typeof ShoalError) {
  const error = await call.then(
    (result) => assert.fail(`no error, but ${JSON.stringify(result)}`),
    (error) => error,
  );
  assert.equal(error.constructor, kind, error.stack);
  assert.equal(error.name, kind.name);
  return error as ShoalError;
}
