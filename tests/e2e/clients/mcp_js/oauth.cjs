// An official MCP client that knows only the server's address. It finds the issuer, registers there,
// and prints the address at which bob signs in. Then it calls a tool, before and after a renewal.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { createServer } = require("node:http");

const [url, version] = process.argv.slice(2);
const sdk = version === "2" ? require("@modelcontextprotocol/client") : {
    ...require("@modelcontextprotocol/sdk/client/auth.js"),
    ...require("@modelcontextprotocol/sdk/client/index.js"),
    ...require("@modelcontextprotocol/sdk/client/streamableHttp.js"),
};

async function main() {
    // The page brings its icon, since the browser might ask for one after this process has ended.
    const page = '<!doctype html><link rel="icon" href="data:,">Signed in.';
    const callback = createServer((_, response) => response.end(page)).listen(0, "127.0.0.1");
    await once(callback, "listening");
    const redirected = once(callback, "request");
    const redirectUrl = `http://127.0.0.1:${callback.address().port}/`;
    const kept = {};
    const authProvider = {
        redirectUrl,
        clientMetadata: {
            redirect_uris: [redirectUrl],
            grant_types: ["authorization_code", "refresh_token"],
            token_endpoint_auth_method: "none",
        },
        redirectToAuthorization: (address) => console.log(address.href),
    };
    for (const name of ["clientInformation", "tokens", "codeVerifier", "discoveryState"]) {
        authProvider[name] = () => kept[name];
        authProvider[`save${name[0].toUpperCase()}${name.slice(1)}`] = (value) => { kept[name] = value; };
    }
    const newTransport = () => new sdk.StreamableHTTPClientTransport(new URL(url), { authProvider });
    const newClient = () => new sdk.Client({ name: "test", version: "1" });

    const refused = newTransport();
    await assert.rejects(newClient().connect(refused), sdk.UnauthorizedError);
    const answer = new URL((await redirected)[0].url, redirectUrl).searchParams;
    await refused.finishAuth(version === "2" ? answer : answer.get("code"));

    const client = newClient();
    await client.connect(newTransport());
    for (let round = 0; round < 2; round++) {
        const listed = await client.callTool({ name: "list_collections", arguments: {} });
        assert.match(JSON.stringify(listed), /legal/);
        assert.doesNotMatch(JSON.stringify(listed), /sales/);
        kept.tokens.access_token = "spent";
    }
    process.exit(0);
}

main();
