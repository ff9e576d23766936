// Cuts what is too much for one request into several.

import { stringify } from "./json.ts";

/** The server takes so many documents or ids in a request. */
export const DOCUMENTS_MAX = 1000;

export type Many<T> = Iterable<T> | AsyncIterable<T>;

const encoder = new TextEncoder();

/** Yields lists of up to `bytes` of JSON and `count` items. A larger item is a list by itself. */
export async function* batches<T>(
  items: Many<T>,
  bytes: number,
  count = DOCUMENTS_MAX,
): AsyncGenerator<T[], void> {
  let batch: T[] = [];
  let size = 0;
  for await (const item of items) {
    const own = encoder.encode(stringify(item)).length + 1;
    if (batch.length === count || (batch.length > 0 && size + own > bytes)) {
      yield batch;
      batch = [];
      size = 0;
    }
    batch.push(item);
    size += own;
  }
  if (batch.length > 0) yield batch;
}

/** The server orders ids by their bytes in UTF-8, and JavaScript by those in UTF-16. */
function sortedByBytes(ids: Iterable<string>): string[] {
  return Array.from(ids, (id) => ({ id, key: encoder.encode(id).toHex() }))
    .sort((a, b) => (a.key < b.key ? -1 : 1))
    .map(({ id }) => id);
}

/** Returns ranges that cover all possible ids, each with up to `bytes` of these different ones. */
export async function ranges(ids: Iterable<string>, bytes: number) {
  const lists = await Array.fromAsync(batches(sortedByBytes(ids), bytes, Infinity));
  return (lists.length > 0 ? lists : [[]]).map((keep, i) => ({
    keep,
    from: i > 0 ? keep[0] : undefined,
    before: lists[i + 1]?.[0],
  }));
}
