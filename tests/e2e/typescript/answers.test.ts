// Answers, whole and streamed. The mock of a language model repeats what is kept where.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type AnswerEvent, NotFound, RateLimited, Unavailable } from "shoal";
import { connect, failure, topics, watched } from "./support.ts";

const QUESTION = "Where is the honey kept?";
const TEXT = "The honey is kept in the Küche 🐝";
const written = { effort: "thorough" } as const;
await connect()
  .collection("asked", { embedder: topics() })
  .add({ id: "honey", text: `${TEXT}.` });

function textOf(events: AnswerEvent[]): string {
  return events.map((event) => (event.type === "token" ? event.text : "")).join("");
}

/** The collection, through a network that changes the bytes of each reply. */
function through(change: (bytes: Uint8Array) => Uint8Array[]) {
  const [db] = watched({ embedder: topics() }, async (send) => {
    const chunks = change(await (await send()).bytes());
    return new Response(
      new ReadableStream({
        start(stream) {
          for (const chunk of chunks) stream.enqueue(chunk);
          stream.close();
        },
      }),
    );
  });
  return db.collection("asked");
}

test("a question and a conversation are answered with a citation", async () => {
  const embedder = topics();
  const notes = connect({ embedder }).collection("asked");
  const turns = [
    { role: "user", content: "Hello" },
    { role: "assistant", content: "Hello there" },
    { role: "user", content: QUESTION },
  ];
  for (const question of [QUESTION, turns]) {
    const answer = await notes.ask(question, written);
    assert.ok(answer.generated && answer.answer.includes(TEXT), answer.answer);
    assert.equal(answer.citations[0]?.document, "honey");
  }
  assert.deepEqual(embedder.embedded, [QUESTION, QUESTION]);
});

test("an answer and a context know when they are stale", async () => {
  const notes = connect().collection("checked", { embedder: topics() });
  await notes.add({ id: "honey", text: `${TEXT}.` });
  const [answer, context] = [await notes.ask(QUESTION, written), await notes.context(QUESTION)];
  const { stale, citations } = await notes.checkCitations(answer);
  assert.deepEqual([stale, citations[0]?.version], [false, answer.citations[0]?.version ?? 0]);
  await notes.add({ id: "honey", text: "The honey is kept in the cellar." });
  for (const cited of [answer, context, answer.sources]) {
    assert.equal((await notes.checkCitations(cited)).citations[0]?.state, "changed");
  }
});

test("a stream is whole even if each byte comes alone", async () => {
  const notes = through((bytes) => Array.from(bytes, (byte) => Uint8Array.of(byte)));
  const events = await Array.fromAsync(notes.stream(QUESTION, written));
  const kinds = [...new Set(events.map(({ type }) => type))];
  assert.deepEqual(kinds, ["passages", "token", "citations", "done"]);
  assert.ok(textOf(events).includes(TEXT), textOf(events));
});

test("a stream that fails or is cut throws", async () => {
  await failure(connect().collection("none").stream(QUESTION).next(), NotFound);
  const cut = through((bytes) => [bytes.subarray(0, -20)]);
  await failure(Array.fromAsync(cut.stream(QUESTION, written)), Unavailable);

  const event = { type: "error", code: "rate_limited", message: "Too many.", retry_after_s: 7 };
  const lines = `: a comment\r\n\r\nevent: error\r\ndata: ${JSON.stringify(event)}\r\n\r\n`;
  const failing = through(() => [new TextEncoder().encode(lines)]);
  assert.equal((await failure(failing.stream(QUESTION).next(), RateLimited)).retryAfter, 7);
});
