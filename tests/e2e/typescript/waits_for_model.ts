// Stores a record in a temporary database that has yet to fetch its embedder. The arguments are the
// server's. It prints each warning, and at last what it finds.

import { openTemporary } from "shoal/testing";

const args = process.argv.slice(2);
await using db = await openTemporary({ localModels: true, args, onWarning: console.log });
const notes = db.collection("notes");
await notes.add({ id: "hours", text: "The harbour opens at six." });
const [hit] = (await notes.search("harbour", { rerank: false })).passages;
console.log(hit?.document, hit?.by_words ? "by words" : "by its vector");
