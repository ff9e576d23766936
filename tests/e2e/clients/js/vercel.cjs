// Vercel's AI SDK. Its OpenAI provider uses /v1/responses, and refers to earlier replies by their ids.
const assert = require("node:assert/strict");
const { test } = require("node:test");
const { createOpenAI } = require("@ai-sdk/openai");
const { generateText, streamText } = require("ai");

const sent = [];
const shoal = createOpenAI({
    baseURL: `${process.env.SHOAL_URL}/v1`,
    apiKey: "test",
    fetch: (url, request) => {
        sent.push(JSON.parse(request.body));
        return fetch(url, request);
    },
});

for (const [name, cited] of [["docs", ["ferry.txt"]], ["large", []]]) {
    for (const call of [generateText, streamText]) {
        test(`two turns of ${call.name} with ${name}`, async () => {
            const messages = [];
            for (const content of ["Where does the ferry leave?", "From which pier does the ferry leave?"]) {
                messages.push({ role: "user", content });
                const result = await call({ model: shoal(name), instructions: "Be brief.", messages });
                assert.equal(await result.text, "The ferry leaves from the north pier.");
                assert.deepEqual((await result.sources).map((source) => source.filename), cited);
                messages.push(...(await result.response).messages);
            }
            assert.ok(sent.at(-1).input.some((item) => item.type === "item_reference"));
        });
    }
}
