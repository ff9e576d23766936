// Collections and their records.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AlreadyExists, InvalidRequest, NotFound, VersionMismatch } from "shoal";
import { connect, failure, idsOf, watched } from "./support.ts";

const db = connect();

test("collections are created, listed and dropped", async () => {
  const made = await db.create("made", { chunk_words: 50 });
  await failure(db.create("made"), AlreadyExists);
  await db.create("made", { if_missing: true });
  assert.ok((await db.collections()).includes("made"));
  const { embedder, documents, settings } = await made.info();
  assert.deepEqual([embedder, documents, settings.chunk_words], ["none", 0, 50]);
  await db.drop("made");
  assert.equal((await failure(made.count(), NotFound)).cause, "collection_missing");
  await failure(made.add({ id: "a", text: "A" }, { create: false }), NotFound);
});

test("a record is added, got, updated and deleted", async () => {
  interface Fields {
    kind: "fact" | "wish";
    checked?: boolean;
  }
  const memory = db.collection<Fields>("records");
  const first = await memory.add({ id: "home", text: "Oslo", metadata: { kind: "fact" } });
  assert.equal(first.status, "added");
  await memory.add([{ id: "boat", text: "Ada wants a boat.", metadata: { kind: "wish" } }]);
  assert.equal(await memory.count({ filter: { kind: { $in: ["wish"] } } }), 1);

  const changes = { text: "Bergen", metadata: { checked: true }, if_version: first.version };
  const { version } = await memory.update("home", changes);
  const stale = await failure(memory.update("home", changes), VersionMismatch);
  assert.equal(stale.cause, "version_mismatch");
  const home = await memory.get("home");
  assert.deepEqual(
    [home?.text, home?.version, home?.metadata],
    ["Bergen", version, { kind: "fact", checked: true }],
  );
  await memory.update("home", { metadata: { checked: null } });
  assert.deepEqual((await memory.get("home"))?.metadata, { kind: "fact" });
  await failure(memory.update("none", { text: "Nothing" }), NotFound);

  await failure(memory.delete({ id: "home", if_version: version }), VersionMismatch);
  await failure(memory.delete({ filter: {} }), InvalidRequest);
  await failure(memory.delete(undefined as never), InvalidRequest);
  assert.equal(await memory.delete([]), 0);
  assert.equal(await memory.delete({ filter: { kind: "wish" } }), 1);
  assert.equal(await memory.delete("home"), 1);
  assert.equal(await memory.get("home"), undefined);

  await memory.add({ id: "blank", text: "", allow_empty: true });
  assert.equal((await memory.get("blank"))?.text, "");
  assert.equal(await memory.delete(["blank", "none"]), 1);

  // @ts-expect-error: the metadata have the collection's type.
  await memory.add({ id: "odd", text: "Odd", metadata: { kind: "rumour" } });
  assert.equal(await memory.delete({ all: true }), 1);
  // @ts-expect-error: a record has an id.
  await failure(memory.add({ text: "No id" }), InvalidRequest);
});

test("over a thousand records are stored, got, listed and deleted", async () => {
  const many = db.collection("many");
  const ids = Array.from({ length: 1003 }, (_, n) => `n${1000 + n}`);
  const stored = await many.add(ids.values().map((id) => ({ id, text: id })));
  assert.deepEqual(
    Array.from(stored, ({ id }) => id),
    ids,
  );
  const got = await many.get(["none", ...ids.toReversed()]);
  assert.deepEqual(
    Array.from(got, ({ text }) => text),
    ids.toReversed(),
  );
  assert.deepEqual(await many.get([]), []);
  assert.deepEqual(await idsOf(many), ids);
  // Without an order, an offset is the id of a point.
  const unordered = await Array.fromAsync(many.records({ limit: 400 }), ({ id }) => id);
  assert.deepEqual(unordered.sort(), ids);
  const first = await many.documents({ order_by: "id", limit: 2 });
  const second = await many.documents({ order_by: "id", limit: 2, offset: first.next_offset });
  assert.equal(second.documents[0]?.id, ids[2]);
  assert.equal(await many.delete(ids), ids.length);
});

test("any text is an id, and integers keep 64 bits", async () => {
  const odd = db.collection("odd");
  const ids = ["a/b/../c", "..", "list", "50% off?#x", " Grüße 🐝"];
  const metadata = { big: 2n ** 64n - 1n, low: -(2n ** 63n), safe: 2 ** 53 - 1, huge: 1e300 };
  await odd.add(ids.map((id) => ({ id, text: id, metadata })));
  await odd.add({ id: "near", text: "Near", metadata: { big: 2n ** 64n - 2n } });
  for (const id of ids) {
    const record = await odd.get(id);
    assert.deepEqual([record?.text, record?.metadata], [id, metadata]);
  }
  assert.equal(await odd.count({ filter: { low: metadata.low } }), ids.length);
  assert.equal(await odd.count({ filter: { low: metadata.low + 1n } }), 0);
  assert.equal(await odd.delete(".."), 1);
});

test("what JSON or a URL would change is refused, and nothing is sent", async () => {
  const [db, sent] = watched();
  for (const value of [NaN, Infinity, 2n ** 64n, new Date("soon"), new Map(), new Set()]) {
    const record = { id: "a", text: "A", metadata: { value } };
    const { message } = await failure(db.collection("odd").add(record), InvalidRequest);
    assert.match(message, /^value: /);
  }
  for (const name of ["", ".", "..", "\ud800"]) await failure(db.drop(name), InvalidRequest);
  assert.deepEqual(sent, []);
});

test("a record expires", async () => {
  const notes = db.collection("expiring");
  await notes.add([
    { id: "past", text: "Past", expires_at: new Date("2001-01-01") },
    { id: "date", text: "Date", expires_at: new Date("2100-01-31T12:00:00Z") },
    { id: "ttl", text: "Seconds", ttl: 3600 },
  ]);
  assert.deepEqual(await idsOf(notes), ["date", "ttl"]);
  assert.equal((await notes.get("date"))?.expires_at, "2100-01-31T12:00:00Z");
  assert.ok((await notes.get("ttl"))?.expires_at);
  await notes.update("ttl", { expires_at: "never" });
  assert.equal((await notes.get("ttl"))?.expires_at, undefined);
});

test("a file is uploaded, read and downloaded", async () => {
  const files = await db.create("files", { keep_originals: true });
  const data = new File(["<h1>Öffnung</h1><p>The harbour opens at six.</p>"], "hours.html");
  const id = "rules/50% a+b?.html";
  await files.upload({ id, data, metadata: { year: 2026 } });
  const record = await files.get(id);
  assert.match(record?.text ?? "", /^\W*Öffnung\s+The harbour opens at six\.\s*$/);
  assert.deepEqual(record?.metadata, { year: 2026 });
  assert.deepEqual(await files.download(id), await data.bytes());

  // A Buffer of Node.js is often a view of a larger one.
  await files.upload({ id: "part.txt", data: Buffer.from("not this, this").subarray(10) });
  assert.equal((await files.get("part.txt"))?.text.trim(), "this");
  await failure(files.upload({ id: "a", data: "text" as never }), InvalidRequest);
  await failure(files.download("none"), NotFound);
});

test("a mirror makes a set equal to its records, in as many requests as it takes", async () => {
  const [db, sent] = watched({ batchBytes: 12 });
  const help = db.collection("mirrored");
  const records = (ids: string[]) => ids.map((id) => ({ id, text: `About ${id}` }));
  // UTF-16 has the last two in another order than UTF-8.
  const kept = ["b", "dd", "ffff", "\uff21\uff21\uff21", "🐝🐝🐝"];
  await help.add({ id: "other", text: "Of no set" });
  const first = await help.mirror("faq", records([...kept, "a", "e", "\uffee", "🦀"]));
  assert.deepEqual(first, { added: 9, replaced: 0, unchanged: 0, deleted: 0 });

  async function* rows(fails: boolean) {
    yield* records(kept.toReversed());
    if (fails) throw new RangeError("the source has failed");
  }
  await assert.rejects(help.mirror("faq", rows(true)), RangeError);
  await failure(help.mirror("faq", records(["b", "b"])), InvalidRequest);
  await failure(help.mirror("faq", []), InvalidRequest);
  assert.equal(await help.count(), 10);

  sent.length = 0;
  const second = await help.mirror("faq", rows(false));
  assert.deepEqual(second, { added: 0, replaced: 0, unchanged: 5, deleted: 4 });
  assert.equal(sent.filter(({ body }) => body.keep).length, 4);
  assert.deepEqual((await idsOf(help)).sort(), [...kept, "other"].sort());
  assert.equal((await help.mirror("faq", [], { allow_empty: true })).deleted, 5);
});

test("undefined does not widen a filter", async () => {
  interface Fields {
    kind?: string;
    thread?: string | undefined;
  }
  const messages = db.collection<Fields>("threads");
  const fields: Fields = { kind: "msg", thread: "t1" };
  await messages.add({ id: "a", text: "One", metadata: fields });
  assert.equal(await messages.count({ filter: fields }), 1);
  assert.equal(await messages.count({ filter: undefined }), 1);
  const wide = [
    { kind: "msg", thread: undefined },
    { $or: [{ kind: "msg", n: { $gt: undefined } }] },
    { thread: { $in: ["t1", undefined] } },
    { kind: "msg", thread: () => "t2" },
  ] as never[];
  for (const filter of wide) {
    for (const call of [
      () => messages.delete({ filter }),
      () => messages.count({ filter }),
      () => messages.search("One", { filter }),
      () => messages.stream("One", { filter }).next(),
    ]) {
      assert.match((await failure(call(), InvalidRequest)).message, /^filter\..*: is /);
    }
  }
  for (const selection of [{ filter: undefined }, { filter: undefined, all: true }]) {
    const error = await failure(messages.delete(selection as never), InvalidRequest);
    assert.match(error.message, /^filter: is undefined/);
  }
  assert.equal(await messages.delete({ filter: fields }), 1);
});

test("a misplaced version and half a character are explained", async () => {
  const notes = db.collection("explained");
  const misplaced = await failure(notes.delete("a", { if_version: 1 } as never), InvalidRequest);
  assert.match(misplaced.message, /delete\(\{ id, if_version \}\)/);
  const cut = await failure(notes.add({ id: "a", text: "🐝".slice(0, 1) }), InvalidRequest);
  assert.match(cut.message, /^text: has a lone surrogate/);
});
