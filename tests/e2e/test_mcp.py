"""MCP over HTTP and over standard input and output, as raw messages. The official clients and the
conformance suite are in clients/test_mcp_clients.py; keys and limits are in test_fronts.py, and
tenants in test_isolation.py."""

import json
import socket
import subprocess

import pytest
from mcp_messages import NEWEST, call_tool, fields_of, message, post
from schemas import faults
from shoald import ALL_ROLES, BIN, Shoald, scaled

READING = ["search", "grep", "ask", "outline", "read", "list", "tables", "sql", "status",
           "get_document", "list_documents", "list_collections"]
HARBOUR = {"id": "harbour", "title": "Harbour", "metadata": {"year": 2024, "hash": "mine"},
           "text": "The harbour opens at six. Boats longer than forty metres need a pilot."}
BREAD = {"id": "bread", "text": "Bake the rye bread for fifty minutes at 210 degrees."}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("mcp") / "data", roles=ALL_ROLES,
                kinds=["embedder"]) as started:
        started.wait_models()
        started.ok("PUT", "/v1/collections/notes", {})
        started.ok("PUT", "/v1/collections/notes/documents", {"documents": [HARBOUR, BREAD]})
        yield started


def tools(server, target="/mcp"):
    listed = post(server, message("tools/list"), target)[1]["result"]["tools"]
    return {tool["name"]: tool for tool in listed}


def use(server, name, target="/mcp?write=true&collection=notes", **arguments):
    """Calls a tool, and holds its arguments and its result to its schemas."""
    tool = tools(server, target)[name]
    result = call_tool(server, name, arguments, target)
    assert not result["isError"], result
    assert not faults(tool["inputSchema"], arguments)
    assert not faults(tool["outputSchema"], result["structuredContent"])
    assert json.loads(result["content"][0]["text"]) == result["structuredContent"]
    return result["structuredContent"]


def test_short_results_fit_the_output_schemas(server):
    calls = {"search": {"text": "rye", "max_tokens": 99}, "ask": {"question": "rye", "brief": True}}
    for name, arguments in calls.items():
        result = call_tool(server, name, {"collection": "notes", **arguments})
        assert result["structuredContent"] == {"text": result["content"][0]["text"]}
        assert not faults(tools(server)[name]["outputSchema"], result["structuredContent"])


def test_search_and_ask_give_what_their_operations_give(server):
    question = "When does the harbour open?"
    found = use(server, "search", text=question, limit=2)["passages"]
    whole = server.ok("POST", "/v1/collections/notes/search", {"text": question, "limit": 2})
    assert [p["document"] for p in found] == ["harbour", "bread"]
    assert all(p.items() < q.items() for p, q in zip(found, whole["passages"], strict=True))
    answer = use(server, "ask", question=question)
    whole = server.ok("POST", "/v1/collections/notes/ask", {"question": question})
    assert (answer["answer"], answer["verdict"]) == (whole["answer"], whole["verdict"])
    assert "six" in answer["citations"][0]["quote"] and answer["sentences"][0]["passage"] == 1
    assert "timings" not in answer


def test_the_filter_of_the_description_works(server):
    only = {"must": [{"key": "metadata.year", "match": {"value": 2024}}]}
    found = use(server, "search", text="rye bread", filter=only)["passages"]
    assert [p["document"] for p in found] == ["harbour"]
    assert use(server, "list_documents", filter=only)["documents"] == [
        {key: HARBOUR[key] for key in ("id", "title", "metadata")}]


def test_a_number_without_a_fraction_is_an_integer(server):
    def result(name, **arguments):
        return call_tool(server, name, arguments, "/mcp?write=true&collection=notes")

    def listed(value):
        only = {"must": [{"key": "metadata.year", "match": {"any": [value]}}]}
        return result("list_documents", filter=only)["structuredContent"]["documents"]

    assert len(result("search", text="rye", limit=1.0)["structuredContent"]["passages"]) == 1
    assert result("get_document", document="bread", skip=1.0)["structuredContent"]["passages"] == []
    assert all(result("search", text="rye", limit=wrong)["isError"] for wrong in (1.5, -1.0, 1e300))
    assert [d["id"] for d in listed(2024.0)] == ["harbour"]
    result("put_documents", documents=[{"id": "tide", "text": "Low.", "metadata": {"year": 5.0}},
                                       {"id": "ebb", "text": "Low.", "metadata": {"year": 5.5}}])
    stored = result("get_document", document="ebb")["structuredContent"]["metadata"]
    found = listed(5.0)
    result("delete_documents", documents=["tide", "ebb"])
    assert stored["year"] == 5.5 and [d["id"] for d in found] == ["tide"]
    assert post(server, {**message("tools/list"), "id": 7.0})[1]["id"] == 7
    assert post(server, {**message("tools/list"), "id": 7.5})[0] == 400
    assert server.call("POST", "/collections/notes/points/scroll", {"limit": 1.0})[0] == 400


def test_a_long_document_is_stored_read_in_pieces_and_deleted(server):
    text = "".join(f"# Berth {i}\n\nBerth {i} is free.\n\n" for i in range(50))
    stored = use(server, "put_documents",
                 documents=[{"id": "berths", "text": text, "type": "text/markdown"}])
    assert stored["documents"][0].pop("version") > 0
    assert stored == {"documents": [{"id": "berths", "status": "added", "chunks": 50}]}
    first = use(server, "get_document", document="berths")
    rest = use(server, "get_document", document="berths", skip=40)
    assert (len(first["passages"]), first["passages_left"]) == (40, 10)
    assert "passages_left" not in rest and rest["next_offset"] is None
    assert [p["section"] for p in first["passages"] + rest["passages"]] == [
        f"Berth {i}" for i in range(50)]
    assert use(server, "get_document", document="berths", skip=50)["passages"] == []
    assert use(server, "delete_documents", documents=["berths"]) == {"deleted": 1}


def test_the_address_chooses_the_tools(server):
    assert list(tools(server)) == READING
    assert list(tools(server, "/mcp?write=true")) == [*READING, "put_documents", "delete_documents"]
    assert list(tools(server, "/mcp?collection=notes")) == READING[:-1]
    assert {"name": "notes"} in use(server, "list_collections", "/mcp")["collections"]
    deletion = message("tools/call", name="delete_documents",
                       arguments={"collection": "notes", "documents": ["bread"]})
    status, refused = post(server, deletion)
    assert status == 400 and "write=true" in refused["error"]["message"]
    assert use(server, "get_document", "/mcp", collection="notes", document="bread")["passages"]
    elsewhere = call_tool(server, "list_documents", {"collection": "notes"}, "/mcp?collection=x")
    assert elsewhere["isError"]
    assert post(server, message("tools/list"), "/mcp?colection=notes")[0] == 400


def test_bounds_come_from_the_table_of_operations(server):
    table = {o["name"]: o for o in server.ok("GET", "/v1/operations")["operations"]}
    limit = tools(server)["search"]["inputSchema"]["properties"]["limit"]
    assert limit["maximum"] == table["search_passages"]["request"]["properties"]["limit"]["maximum"]


@pytest.mark.parametrize("arguments, told", [
    ({"text": "a"}, '"collection"'), ({"collection": "notes"}, '"text" is missing'),
    ({"collection": "nowhere", "text": "a"}, "nowhere"),
    ({"collection": "notes", "text": "a", "limit": 1001}, "limit"),
    ({"collection": "notes", "query": "a"}, 'unknown argument "query"')])
def test_an_assistant_is_told_what_to_mend(server, arguments, told):
    result = call_tool(server, "search", arguments)
    assert result["isError"] and told in result["content"][0]["text"]


def test_a_result_says_that_files_are_still_coming(server):
    server.ok("PUT", "/v1/collections/filling", {})
    server.ok("PUT", "/v1/collections/filling/documents",
              {"documents": [BREAD], "files_done": 1, "files_total": 9})
    result = call_tool(server, "search", {"collection": "filling", "text": "rye", "limit": None})
    assert "of 9 files" in result["content"][1]["text"]


@pytest.mark.parametrize("asked, agreed", [
    ("2025-11-25", "2025-11-25"), ("2025-06-18", "2025-06-18"), ("2025-03-26", "2025-03-26"),
    ("2024-11-05", "2024-11-05"), ("1999-01-01", "2025-11-25")])
def test_earlier_revisions_begin_with_a_handshake(server, asked, agreed):
    hello = message("initialize", None, protocolVersion=asked, capabilities={})
    assert server.ok("POST", "/mcp", hello)["protocolVersion"] == agreed
    fields = {"MCP-Protocol-Version": agreed}
    told = {"jsonrpc": "2.0", "method": "notifications/initialized"}
    assert server.call("POST", "/mcp", told, headers=fields) == (202, "")
    assert server.ok("POST", "/mcp", message("ping", None), headers=fields) == {}
    status, refused = server.call("POST", "/mcp", message("prompts/list", None), headers=fields)
    assert (status, refused["error"]["code"]) == (200, -32601)


def test_wrong_messages_get_the_codes_of_the_specification(server):
    def refusal(body, target="/mcp", **fields):
        headers = {**(fields_of(body) if isinstance(body, dict) else {}),
                   **{name.replace("_", "-"): value for name, value in fields.items()}}
        status, answer = server.call("POST", target, body, headers=headers)
        return status, answer.get("error", {}).get("code")

    listing = message("tools/list")
    calling = message("tools/call", name="list_collections")
    assert refusal("{") == (400, -32700)
    assert refusal([listing]) == refusal({**listing, "id": None}) == (400, -32600)
    assert refusal(message("ping")) == (404, -32601)
    assert refusal(message("tools/call", name="nothing")) == (400, -32602)
    assert refusal(message("tools/list", None), MCP_Protocol_Version=NEWEST) == (400, -32602)
    assert refusal(message("tools/list", "2999-01-01")) == (400, -32022)
    assert refusal(listing, Mcp_Method="tools/call") == (400, -32020)
    assert refusal(calling, Mcp_Name="search") == (400, -32020)
    assert refusal(calling, "/mcp?relay=true", Mcp_Name="search") == (200, -32020)
    assert refusal(calling, Mcp_Name="=?base64?bGlzdF9jb2xsZWN0aW9ucw==?=") == (200, None)
    assert server.call("POST", "/mcp", listing)[1]["error"]["code"] == -32020
    assert server.call("GET", "/mcp")[0] == 405


def test_a_foreign_web_page_is_refused(server):
    assert post(server, message("tools/list"), headers={"Origin": "https://example.org"})[0] == 403
    assert post(server, message("tools/list"), headers={"Origin": "http://localhost:1"})[0] == 200


def relay(url, lines, *words):
    text = "".join(f"{line if isinstance(line, str) else json.dumps(line)}\n" for line in lines)
    done = subprocess.run([BIN / "shoal", "--url", url, "mcp", *words], input=text, text=True,
                          capture_output=True, check=True, timeout=scaled(60))
    return {reply.get("id"): reply for reply in map(json.loads, done.stdout.splitlines())}


@pytest.mark.parametrize("carrier", ["http", "nng"])
def test_standard_input_and_output_have_the_same_replies(server, carrier):
    url = f"http://{server.http}" if carrier == "http" else server.nng.replace("tcp", "shoal")
    requests = [{**one, "id": i} for i, one in enumerate([
        message("server/discover"), message("initialize", None, protocolVersion="2025-11-25"),
        message("tools/list"), message("tools/list", "2999-01-01"), message("nothing"),
        message("tools/call", name="search", arguments={"text": "pilot"})])]
    told = {"jsonrpc": "2.0", "method": "notifications/initialized"}
    replies = relay(url, [told, "", "no JSON", *requests], "notes", "--write")
    assert replies.pop(None)["error"]["code"] == -32700
    assert replies == {one["id"]: post(server, one, "/mcp?collection=notes&write=true")[1]
                       for one in requests}
    assert [t["name"] for t in relay(url, requests[2:3])[2]["result"]["tools"]] == READING


def test_a_cancelled_request_gets_no_reply(server):
    url = server.nng.replace("tcp", "shoal")
    cancel = {"jsonrpc": "2.0", "method": "notifications/cancelled", "params": {"requestId": 1}}
    with subprocess.Popen([BIN / "shoal", "--url", url, "mcp"], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, text=True) as relaying:
        with server.standing_still():
            lines = [message("tools/list"), cancel, {**message("tools/list"), "id": "1"}, "{"]
            print(*map(json.dumps, lines[:3]), lines[3], sep="\n", file=relaying.stdin, flush=True)
            assert "-32700" in relaying.stdout.readline()  # So the lines before it have been read.
        rest = relaying.communicate(timeout=scaled(60))[0]
    assert [json.loads(line)["id"] for line in rest.splitlines()] == ["1"]


def test_a_server_that_is_away_is_an_error_of_the_request():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{closed.getsockname()[1]}"
        replies = relay(url, [message("tools/list"), {**message("tools/call", name="a"), "id": 2}])
    assert replies[1]["error"]["code"] == -32603 and replies[2]["result"]["isError"]


def test_a_data_directory_is_served_without_a_server(tmp_path):
    with Shoald(tmp_path / "data"):
        pass
    listed = relay(f"file://{tmp_path}/data", [message("tools/call", name="list_collections")])
    assert listed[1]["result"]["structuredContent"] == {"collections": []}
