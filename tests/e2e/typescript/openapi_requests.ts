// Requests and replies as an application writes them, against the types that openapi-typescript
// makes of /openapi.json. This file is compiled, and not run.

import type { components, operations } from "./openapi.ts";

type Json<T> = T extends { content: { "application/json": infer Body } } ? Body : never;
type Request<N extends keyof operations> = Json<NonNullable<operations[N]["requestBody"]>>;
type Reply<N extends keyof operations, S> = Json<
  operations[N]["responses"][S & keyof operations[N]["responses"]]
>;
type Schemas = components["schemas"];

function send<N extends keyof operations>(_name: N, _body: Request<N>): void {}

send("create_documents", { chunk_words: 100, metadata: { instructions: "Be brief." } });
send("put_documents", {
  documents: [
    { id: "bees", text: "Ada keeps bees.", metadata: { kind: "fact", tags: ["a"], at: { n: 1 } } },
    { id: "note", text: "For an hour.", ttl: 3600, if_version: 0, readers: ["user:ada"] },
  ],
});
send("update_documents", { documents: [{ id: "bees", metadata: { kind: null, checked: true } }] });
send("set_metadata", { documents: ["bees"], metadata: { kind: "habit" } });
send("mirror_documents", { set: "faq", documents: [{ id: "hours", text: "We open at nine." }] });
send("list_documents", { order_by: "updated", descending: true });
send("delete_documents", { documents: ["bees", { id: "note", if_version: 7 }] });
send("search_passages", {
  text: "bees",
  vector: [0.1, 0.9],
  filter: { kind: "fact", year: { $gte: 2020 }, $or: [{ tag: { $in: ["a", 1] } }, { tag: null }] },
});
send("ask", {
  messages: [{ role: "user", content: "Who keeps bees?" }],
  filter: { must: [{ key: "metadata.kind", match: { value: "fact" } }] },
  recency: { half_life: 86400 } satisfies Schemas["Recency"],
});

send("create_collection", { vectors: { size: 4, distance: "Cosine" }, metadata: { team: "a" } });
send("upsert_points", { points: [{ id: 1, vector: [1, 0, 0, 0], payload: { year: 1965 } }] });
send("set_payload", { points: [1], payload: { read: true } });
send("query_points", {
  prefetch: [{ query: [1, 0, 0, 0], limit: 20 }],
  query: { formula: { sum: ["$score", "rank"] }, defaults: { rank: 0 } },
  filter: { must_not: [{ key: "year", range: { lt: 1900 } }] },
});

const parameters = { type: "object", properties: { city: { type: "string" } } };
send("chat", {
  model: "default",
  messages: [
    { role: "user", content: [{ type: "text", text: "Is it wet in Oslo?" }] },
    {
      role: "assistant",
      content: null,
      tool_calls: [{ id: "1", type: "function", function: { name: "weather", arguments: "{}" } }],
    },
    { role: "tool", tool_call_id: "1", content: "rain" },
  ],
  tools: [{ type: "function", function: { name: "weather", parameters } }],
  response_format: { type: "json_schema", json_schema: { name: "wet", schema: parameters } },
});
send("respond", {
  input: [{ role: "user", content: "Who keeps bees?" }],
  tools: [{ type: "file_search", vector_store_ids: ["notes"] }],
  metadata: { thread: "t1" },
});
send("rerank", { query: "bees", documents: ["Ada keeps bees.", { text: "It rains." }] });
send("ollama_chat", { model: "default", messages: [], format: parameters });
send("mcp", { jsonrpc: "2.0", id: 1, method: "tools/call", params: { name: "search" } });

// @ts-expect-error: `documents` is required.
send("put_documents", {});
// @ts-expect-error: a document has an id.
send("put_documents", { documents: [{ text: "Ada keeps bees." }] });
// @ts-expect-error: a search has a text.
send("search_passages", { limit: 3 });
// @ts-expect-error: the member is misspelt.
send("list_documents", { decending: true });
// @ts-expect-error: there is no such effort.
send("ask", { question: "Why?", effort: "most" });

export function firstHit({ result }: Reply<"search_passages", 200>): [string, number, unknown][] {
  return result.passages.map((hit) => [hit.document, hit.relevance, hit.metadata?.kind]);
}

export function versions({ result }: Reply<"list_documents", 200>): [string, number][] {
  return result.documents.map((record) => [record.id, record.version]);
}

export function waitOf({ status }: Reply<"ask", 429>): [string, string?, number?] {
  return [status.code, status.cause, status.retry_after_s];
}

export function textOf(event: Schemas["AskEvent"]): string {
  switch (event.type) {
    case "token":
      return event.text;
    case "done":
      return event.verdict;
    case "error":
      return event.message;
    default:
      return "";
  }
}
