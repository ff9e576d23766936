"""What hosts of MCP do to a call: they pass on only its structured content, give up after a minute,
or make their model fill every argument. The models are those of a mock provider."""

import json
import types

import pytest
from followed import Followed, fill
from mcp_messages import call_tool, message, post
from provider import Provider, silence
from schemas import faults
from shoald import Shoald, rounds, scaled, until
from test_mcp import relay
from test_tools import GUIDE

KEPT = "The key is kept in the blue drawer."
QUESTION = "Where is the key kept?"


@pytest.fixture(scope="module")
def rig(tmp_path_factory):
    top = tmp_path_factory.mktemp("hosts")
    with Provider(["large", "word-embed"]) as model:
        args = ["--provider", f"{model.url},context=128000,embedder=word-embed",
                "--source-roots", str(top / "drive")]
        fill(top / "drive", {"key.txt": KEPT, "guide.md": GUIDE})
        with Shoald(top / "data", args=args) as server:
            until(lambda: server.ok("GET", "/v1/status")["models"], [server])
            c = Followed(server, "c").create()
            c.put(top / "drive", originals=True)
            c.sync("all")
            yield types.SimpleNamespace(server=server, model=model, c=c, drive=top / "drive")


def use(rig, tool, options="", **arguments):
    return call_tool(rig.server, tool, arguments, f"/mcp?collection=c&write=true{options}")


def texts(result):
    assert not result["isError"], result
    return [part["text"] for part in result["content"]]


def tools(rig, options=""):
    listed = post(rig.server, message("tools/list"), f"/mcp?collection=c&write=true{options}")[1]
    return {tool["name"]: tool for tool in listed["result"]["tools"]}


def test_every_form_of_result_has_the_warning(rig):
    calls = {"search": {"text": "key"}, "ask": {"question": QUESTION, "effort": "quick"},
             "get_document": {"document": "key.txt"}, "list_documents": {}}
    assert "warning" not in use(rig, "list_documents")["structuredContent"]
    away = rig.drive.rename(rig.drive.with_name("away"))
    try:
        warning = until(rig.c.warning)
        for name, arguments in calls.items():
            result = use(rig, name, **arguments)
            assert result["structuredContent"]["warning"] == warning
            assert json.loads(texts(result)[0]) == result["structuredContent"]
            assert not faults(tools(rig)[name].get("outputSchema", {}), result["structuredContent"])
        for result in (use(rig, "grep", pattern="key"), use(rig, "read", document="missing.txt")):
            assert result["content"][1]["text"] == warning and "structuredContent" not in result
    finally:
        away.rename(rig.drive)
        rig.c.sync("all")


def test_a_brief_address_gives_short_texts_unasked(rig):
    listed = tools(rig, "&brief=true")
    assert set(tools(rig)) - set(listed) == {"get_document", "list_documents"}
    assert "Always" not in json.dumps(listed)
    assert texts(use(rig, "search", "&brief=true", text="pilot", max_tokens=None)) == texts(
        use(rig, "search", text="pilot", max_tokens=1000))
    asked = {"question": QUESTION, "effort": "quick"}
    brief = use(rig, "ask", "&brief=true", **asked)
    assert texts(brief) == texts(use(rig, "ask", **asked, brief=True))
    assert "structuredContent" not in brief and "outputSchema" not in listed["ask"]
    (reply,) = relay(f"http://{rig.server.http}", [message("tools/list")], "c", "--write",
                     "--brief", "--timeout=2m").values()
    assert reply["result"]["tools"] == list(listed.values())


def filled(tool, **given):
    """The least value that its schema allows for each argument."""
    def least(schema):
        empty = [value for kind, value in {"string": "", "boolean": False, "object": {}}.items()
                 if kind in schema["type"]]
        return schema.get("default", [*schema.get("enum", empty), schema.get("minimum", 0)][0])

    return {name: least(s) for name, s in tool["inputSchema"]["properties"].items()} | given


def test_every_tool_takes_a_call_with_all_its_arguments(rig):
    needed = {"text": "key", "pattern": "key", "question": QUESTION, "document": "guide.md",
              "query": "SELECT 1", "max_tokens": 200, "depth": 2, "effort": "quick"}
    for name, tool in tools(rig).items():
        given = {key: needed[key] for key in tool["inputSchema"]["properties"] if key in needed}
        if tool["annotations"]["readOnlyHint"]:
            assert texts(use(rig, name, **filled(tool, **given)))


@pytest.mark.parametrize("meant", [{"section": "Fees"}, {"line": 29, "last_line": 29},
                                   {"begin": 120, "end": 300}, {}])
def test_read_finds_the_place_that_was_meant_among_fillers(rig, meant):
    wanted = texts(use(rig, "read", document="guide.md", **meant))
    zeros = filled(tools(rig)["read"], document="guide.md")
    assert texts(use(rig, "read", **zeros | meant)) == wanted
    ones = zeros | dict.fromkeys(["end", "page", "last_page", "line", "last_line"], 1)
    text, warning = texts(use(rig, "read", **ones | meant))
    assert [text] == wanted and "do not fit together" in warning
    assert use(rig, "read", **ones | {"section": "Nowhere"})["isError"]


def test_a_call_whose_models_are_silent_answers_with_what_it_has(rig):
    """The long form has the default time, and a client that gives up as a host does."""
    def answer(tool, **arguments):
        body = message("tools/call", None, name=tool, arguments=arguments)
        target = "/mcp?collection=c&write=true" + rounds(f"&timeout={int(scaled(4))}", "")
        result = rig.server.ok("POST", target, body, timeout=48)
        assert not result["isError"], result
        return result["structuredContent"]

    try:
        rig.model.plan("chat/completions", silence)
        assert "No language model" in answer("ask", question=QUESTION, effort="thorough")["answer"]
        rig.model.plan("embeddings", *[silence] * 99)
        for result in answer("search", text="blue drawer"), answer("ask", question="Which drawer?"):
            assert KEPT in json.dumps(result) and "words alone" in result["warning"]
        stored = answer("put_documents", documents=[{"id": "late", "text": "A zebra came."}])
        assert "vectors follow" in stored["warning"] and rig.c.ids("zebra") == {"late"}
    finally:
        rig.model.planned.clear()
