// Leaves two streams while the model is silent: one by `break`, and one by its signal. It then stays
// until its input ends, so that it is not its exit that closes them.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "./support.ts";

const notes = connect().collection("left");
await notes.add({ id: "key", text: "The key is kept under the pot." });
const ask = (signal?: AbortSignal) =>
  notes.stream("Where is the key kept?", { effort: "thorough", signal });

for await (const event of ask()) {
  if (event.type === "token") break;
}

const stop = new AbortController();
const reason = new Error("the user has gone");
await assert.rejects(async () => {
  for await (const event of ask(stop.signal)) {
    if (event.type === "token") setImmediate(() => stop.abort(reason));
  }
}, reason);

await once(process.stdin.resume(), "end");
