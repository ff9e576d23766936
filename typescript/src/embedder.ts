// The caller's embedder. The server cuts texts into passages, and says which of them need vectors.

import { invalid } from "./errors.ts";

/** A list of numbers, or a typed array such as a `Float32Array`. */
export type Vector = readonly number[] | Float32Array | Float64Array;

/** A model that runs in your program, or that your program calls. */
export interface Embedder {
  /** The collection records this name, and refuses another. */
  name: string;
  /** Returns a vector for each text. Without it, each record and query brings its `vector`. */
  embed?(texts: string[], signal?: AbortSignal): readonly Vector[] | Promise<readonly Vector[]>;
  /** Returns the vector of a query, if the model embeds those differently. */
  query?(text: string, signal?: AbortSignal): Vector | Promise<Vector>;
  /** The dimension. Without it, creating a collection costs one more call of `embed`. */
  dim?: number | undefined;
}

/** Your own embedder, the name of a model of the server, or `false` for words alone. */
export type EmbedderChoice = Embedder | string | false;

/** `embed` gets up to so many texts at once. */
const TEXTS_MAX = 256;

/** The server's name for the choice, and the dimension if it is known. */
export function naming(choice: EmbedderChoice | undefined) {
  if (choice === undefined || typeof choice === "string") return { embedder: choice };
  if (choice === false) return { embedder: "none" };
  // A function's own name would not do, since bundlers change it.
  if (typeof choice !== "object" || !choice?.name) {
    throw invalid('an embedder needs a name: give { name: "MODEL", embed }');
  }
  return { embedder: `caller:${choice.name}`, dimensions: choice.dim };
}

/** Whether this program makes the vectors of passages. */
export function embeds(choice: EmbedderChoice | undefined): choice is Embedder {
  return typeof choice === "object" && choice.embed !== undefined;
}

async function vectorsOf(embedder: Embedder, texts: string[], signal: AbortSignal | undefined) {
  signal?.throwIfAborted();
  const vectors = await embedder.embed?.(texts, signal);
  if (vectors?.length !== texts.length) {
    const got = vectors?.length ?? "no";
    throw invalid(`${embedder.name} has returned ${got} vectors for ${texts.length} texts`);
  }
  return vectors;
}

/** Base64 of the floats has a quarter of the size of their digits. */
function packed(vector: Vector | undefined): string {
  return new Uint8Array(Float32Array.from(vector ?? []).buffer).toBase64();
}

export async function embedPassages(embedder: Embedder, texts: string[], signal?: AbortSignal) {
  const pairs: { text: string; vector: string }[] = [];
  for (let at = 0; at < texts.length; at += TEXTS_MAX) {
    const some = texts.slice(at, at + TEXTS_MAX);
    const vectors = await vectorsOf(embedder, [...some], signal);
    pairs.push(...some.map((text, i) => ({ text, vector: packed(vectors[i]) })));
  }
  return pairs;
}

/** Returns nothing if the vectors of queries are not this program's to make. */
export async function embedQuery(
  choice: EmbedderChoice | undefined,
  text: string,
  signal?: AbortSignal,
): Promise<string | undefined> {
  if (typeof choice === "object" && choice.query) return packed(await choice.query(text, signal));
  return embeds(choice) ? packed((await vectorsOf(choice, [text], signal))[0]) : undefined;
}

export async function probeDimension(embedder: Embedder, signal?: AbortSignal) {
  return (await vectorsOf(embedder, ["dimension"], signal))[0]?.length;
}
