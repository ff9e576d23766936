"""Messages of MCP as its clients send them."""

NEWEST = "2026-07-28"
VERSION = "io.modelcontextprotocol/protocolVersion"


def message(method, version=NEWEST, **params):
    """Without a version it is a request of the revisions that begin with a handshake."""
    if version:
        params["_meta"] = {VERSION: version, "io.modelcontextprotocol/clientCapabilities": {}}
    return {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}


def fields_of(body):
    """The header fields that repeat the body."""
    params = body["params"]
    fields = {"MCP-Protocol-Version": params.get("_meta", {}).get(VERSION),
              "Mcp-Method": body["method"], "Mcp-Name": params.get("name") or params.get("uri")}
    return {name: value for name, value in fields.items() if value}


def post(server, body, target="/mcp", headers=None):
    return server.call("POST", target, body, headers={**fields_of(body), **(headers or {})})


def call_tool(server, name, arguments, target="/mcp", headers=None):
    body = message("tools/call", name=name, arguments=arguments)
    status, answer = post(server, body, target, headers)
    assert status == 200, answer
    return answer["result"]
