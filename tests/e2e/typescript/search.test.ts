// Searches and contexts, with each kind of embedder.

import assert from "node:assert/strict";
import { test } from "node:test";
import { InvalidRequest, NotFound, type SearchResult } from "shoal";
import { connect, failure, topics } from "./support.ts";

const db = connect();
const RECORDS = [
  { id: "bees", text: "Ada keeps bees.", metadata: { year: 2020 } },
  { id: "boat", text: "Bob has a boat.", metadata: { year: 2026 } },
];

const found = ({ passages }: SearchResult) => passages.map(({ document }) => document);

test("words alone", async () => {
  const notes = db.collection("words");
  await notes.add(RECORDS);
  const result = await notes.search("boat", { partial: true, timeout: 30 });
  assert.deepEqual(found(result), ["boat"]);
  assert.deepEqual(result.passages[0]?.metadata, { year: 2026 });
  assert.equal(result.coverage?.shards_answered, 1);
  assert.deepEqual(found(await notes.search("boat", { filter: { year: { $lt: 2025 } } })), []);
  const context = await notes.context("bees", { max_tokens: 100 });
  assert.match(context.text, /^\[1\].*Ada keeps bees\./s);
});

test("the caller's embedder embeds each passage once, and each query", async () => {
  const embedder = topics();
  const notes = db.collection("embedded", { embedder });
  await failure(notes.update("bees", { text: "No collection" }), NotFound);
  await notes.add(RECORDS);
  assert.equal((await notes.info()).dimensions, 3);
  embedder.embedded.length = 0;
  await notes.add(RECORDS);
  await notes.update("bees", { metadata: { year: 2021 } });
  assert.deepEqual(embedder.embedded, []);

  assert.equal(found(await notes.search("honey"))[0], "bees");
  assert.equal((await notes.context("harbour")).passages[0]?.document, "boat");
  await notes.search("bees", { weights: { vectors: 0 } });
  assert.deepEqual(embedder.embedded, ["honey", "harbour"]);

  await notes.update("boat", { text: "Bob likes rain." });
  assert.equal(found(await notes.search("weather"))[0], "boat");
  await notes.mirror("ships", [{ id: "ship", text: "A boat." }]);
  assert.equal(found(await notes.search("harbour"))[0], "ship");

  const long = `${"It is a calm day. ".repeat(80)}\n\n${"The honey is sweet. ".repeat(40)}`;
  await notes.delete("bees");
  const stored = await notes.upload({ id: "long.txt", data: new Blob([long]) });
  assert.ok(Number(stored.chunks) > 1);
  assert.match((await notes.search("bee")).passages[0]?.text ?? "", /honey/);

  const asking = db.collection("embedded", { embedder: { ...topics(), query: () => [0, 0, 1] } });
  assert.equal(found(await asking.search("xyzzy"))[0], "boat");
});

test("a collection refuses another embedder, and a failing one stores nothing", async () => {
  const notes = await db.create("strict", { embedder: topics() });
  const withEmbedder = (embedder: never | object) =>
    db.collection("strict", { embedder: { ...topics(), ...embedder } });
  const other = withEmbedder({ name: "other" });
  for (const call of [() => other.add(RECORDS), () => other.search("bees")]) {
    assert.equal((await failure(call(), InvalidRequest)).cause, "embedder_mismatch");
  }
  const short = withEmbedder({ embed: (texts: string[]) => texts.map(() => [1, 2]) });
  assert.equal((await failure(short.add(RECORDS), InvalidRequest)).cause, "vector_dimension");
  await failure(withEmbedder({ embed: () => [[1, 2, 3]] }).add(RECORDS), InvalidRequest);
  const broken = withEmbedder({ embed: () => Promise.reject(new RangeError("no credit")) });
  await assert.rejects(broken.add(RECORDS), RangeError);
  const nameless = db.collection("strict", { embedder: (() => []) as never });
  assert.match((await failure(nameless.add(RECORDS), InvalidRequest)).message, /needs a name/);
  assert.equal(await notes.count(), 0);
});

test("records and queries bring their vectors", async () => {
  const notes = db.collection("brought", { embedder: { name: "given" } });
  await notes.add([
    { id: "north", text: "One", vector: [0, 1] },
    { id: "east", text: "Two", vector: Float32Array.of(1, 0) },
  ]);
  assert.equal(found(await notes.search("xyzzy", { vector: Float32Array.of(1, 0.1) }))[0], "east");
  assert.equal((await failure(notes.search("One"), InvalidRequest)).cause, "vector_missing");
});

test("a model of the server", async () => {
  const notes = db.collection("served", { embedder: "word-embed" });
  await notes.add(RECORDS);
  assert.match((await notes.info()).embedder ?? "", /word-embed/);
  const [best] = (await notes.search("bees")).passages;
  assert.ok(best?.document === "bees" && best.score > 0.3);
});
