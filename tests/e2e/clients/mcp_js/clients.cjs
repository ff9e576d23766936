// The official TypeScript clients of MCP: version 2 in both revisions, and version 1.
const assert = require("node:assert/strict");
const { test } = require("node:test");
const second = {
    ...require("@modelcontextprotocol/client"),
    ...require("@modelcontextprotocol/client/stdio"),
};
const first = {
    ...require("@modelcontextprotocol/sdk/client/index.js"),
    ...require("@modelcontextprotocol/sdk/client/stdio.js"),
    ...require("@modelcontextprotocol/sdk/client/streamableHttp.js"),
};

const url = process.env.SHOAL_URL;
const text = "The harbour opens at six. Boats longer than forty metres need a pilot.";
const clients = {
    "2 in 2026-07-28": [second, { versionNegotiation: { mode: { pin: "2026-07-28" } } }],
    "2 in 2025-11-25": [second, { versionNegotiation: { mode: "legacy" } }],
    "1 in 2025-11-25": [first, {}],
};
const transports = {
    http: (sdk) =>
        new sdk.StreamableHTTPClientTransport(new URL(`${url}/mcp?collection=notes&write=true`)),
    stdio: (sdk) =>
        new sdk.StdioClientTransport({
            command: process.env.SHOAL,
            args: ["--url", url, "mcp", "notes", "--write"],
        }),
};

for (const [version, [sdk, options]] of Object.entries(clients)) {
    for (const [transport, open] of Object.entries(transports)) {
        test(`version ${version} over ${transport}`, async (t) => {
            const client = new sdk.Client({ name: "test", version: "1" }, options);
            const errors = [];
            client.onerror = (error) => errors.push(error);
            await client.connect(open(sdk));
            t.after(() => client.close());
            // Once it has listed the tools, the client holds results to their schemas.
            assert.equal((await client.listTools()).tools.length, 13);
            const use = async (name, args) => {
                const result = await client.callTool({ name, arguments: args });
                assert.equal(result.isError, false, JSON.stringify(result));
                return result.structuredContent;
            };

            await use("put_documents", { documents: [{ id: "a", text }] });
            assert.equal((await use("list_documents", {})).documents[0].id, "a");
            assert.equal((await use("get_document", { document: "a" })).passages[0].text, text);
            assert.equal((await use("search", { text: "pilot" })).passages[0].text, text);
            const answer = await use("ask", { question: "When does the harbour open?" });
            assert.equal(answer.citations[0].quote, "The harbour opens at six.");
            assert.ok((await client.callTool({ name: "search", arguments: {} })).isError);
            assert.deepEqual(await use("delete_documents", { documents: ["a"] }), { deleted: 1 });
            assert.deepEqual(errors, []);
        });
    }
}
