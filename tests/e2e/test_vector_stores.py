"""OpenAI's files, vector stores, file_search and stored responses, through OpenAI's own client.

A scripted provider stands for the models. clients/test_model_clients.py has the real ones."""

import base64
import hmac
import json
import time

import openai
import pytest
from disk import holders
from followed import fill
from provider import Provider, chunk, stream, whole
from shoald import Shoald, until
from test_capable import says

KEY = "the-operator"
CHAT = "chat/completions"
LADDER = "The ladder is kept behind the green shed."
RAKE = "The rake is kept under the old stairs."
ASK = "Where is the ladder kept?"
ABSENT = "Who chairs the finance committee?"
WHICH = "Which documents are there?"
RESULTS = ["file_search_call.results"]
TIDE = {"type": "function", "name": "tide", "parameters": {"type": "object"}, "strict": False}


class Picky(Provider):
    def embeddings(self, body):
        if any("plague" in text for text in body["input"]):
            return whole(400, {"error": {"message": "The filter objects."}})
        return super().embeddings(body)


@pytest.fixture(scope="module")
def provider():
    with Picky(["big-chat", "tiny-chat", "word-embed"]) as p:
        yield p


def arguments(provider, *more):
    spec = f"{provider.url},name=mock,generator=big-chat,context=100000,zone=home"
    return ["--provider", spec, "--api-key", KEY, "--read-only-api-key", "reader", *more]


def client(server, key=KEY):
    return openai.OpenAI(
        base_url=f"http://{server.http}/v1",
        api_key=key,
        max_retries=0,
        _strict_response_validation=True,
    )


def operate(server, method, path, body=None):
    return server.ok(method, path, body, headers={"api-key": KEY})


def with_models(server):
    until(lambda: len(operate(server, "GET", "/v1/status")["models"]) >= 2, [server])
    return server


@pytest.fixture(scope="module")
def server(tmp_path_factory, provider):
    data = tmp_path_factory.mktemp("stores") / "data"
    with Shoald(data, args=arguments(provider, "--zone", "home")) as s:
        yield with_models(s)


@pytest.fixture(scope="module")
def ai(server):
    return client(server)


def upload(ai, name, text, **more):
    return ai.files.create(file=(name, text.encode()), purpose="assistants", **more).id


def add(ai, store, name, text, **more):
    content = text if isinstance(text, bytes) else text.encode()
    return ai.vector_stores.files.upload_and_poll(
        vector_store_id=store, file=(name, content), poll_interval_ms=20, **more
    )


def found(ai, store, query=ASK, **more):
    return [hit.filename for hit in ai.vector_stores.search(store, query=query, **more)]


def search_tool(*stores, **more):
    return {"type": "file_search", "vector_store_ids": list(stores), **more}


def respond(ai, text=ASK, **more):
    return ai.responses.create(**{"model": "default", "input": text, **more})


def calls(name, **given):
    function = {"name": name, "arguments": json.dumps(given)}
    call = {"index": 0, "id": "c1", "type": "function", "function": function}
    return stream(chunk(tool_calls=[call]), chunk("tool_calls"), b"data: [DONE]\n\n")


def collection(server, name, settings=None, **document):
    operate(server, "PUT", f"/v1/collections/{name}", settings)
    documents = [{"id": "yard/ladder.md", "text": LADDER, **document}]
    operate(server, "PUT", f"/v1/collections/{name}/documents", {"documents": documents})


def tenant(server, name, settings=None, **key):
    operate(server, "PUT", f"/v1/tenants/{name}", settings)
    return client(server, operate(server, "POST", f"/v1/tenants/{name}/keys", key)["key"])


def person(server, *readers):
    def encode(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    claims = {"readers": readers, "access": [{"collection": "team", "access": "r"}]}
    text = b".".join(encode(json.dumps(part).encode()) for part in ({"alg": "HS256"}, claims))
    return client(
        server, (text + b"." + encode(hmac.digest(KEY.encode(), text, "sha256"))).decode()
    )


def put_files(server, texts):
    documents = [{"id": name, "name": name, "data": base64.b64encode(text.encode()).decode()}
                 for name, text in texts.items()]
    operate(server, "PUT", "/v1/collections/team/documents", {"documents": documents})


def is_withheld_without(server, owner, response, document):
    """Closes the document for the time of one request."""
    path, body = "/v1/collections/team/documents/readers", {"documents": [document]}
    assert owner.responses.retrieve(response.id)
    operate(server, "POST", path, {**body, "readers": []})
    try:
        owner.responses.retrieve(response.id)
    except openai.NotFoundError as refusal:
        return "no longer read" in str(refusal)
    finally:
        operate(server, "POST", path, {**body, "readers": "everybody"})
    return False


@pytest.fixture(scope="module")
def shed(ai):
    store = ai.vector_stores.create(name="shed").id
    add(ai, store, "ladder.txt", LADDER, attributes={"year": 2020, "a.b": "x", "new": False})
    add(ai, store, "rake.txt", RAKE, attributes={"year": 2024.0, "a.b": "y", "new": True})
    return store


# --- files and stores


def test_uploads_are_kept_listed_and_deleted(server):
    ai = tenant(server, "lister")
    ids = [upload(ai, f"Größe {i}.txt", f"\r\n--{i}\0") for i in range(5)]
    file = ai.files.retrieve(ids[1])
    assert (file.filename, file.bytes) == ("Größe 1.txt", 6)
    assert file.expires_at - file.created_at == 30 * 86400
    assert ai.files.content(ids[1]).content == b"\r\n--1\0"
    assert [f.id for f in ai.files.list(limit=2, order="asc")] == ids
    assert not ai.files.list(purpose="user_data").data
    assert [ai.files.delete(f.id).id for f in ai.files.list(limit=2)] == ids[::-1]
    with pytest.raises(openai.NotFoundError) as refused:
        ai.files.retrieve(ids[0])
    assert refused.value.code == "not_found"


def test_a_store_is_made_changed_listed_and_deleted(ai, shed):
    file = upload(ai, "rake.md", f"# Tools\n\n{RAKE}")
    made = ai.vector_stores.create(name="a", metadata={"k": "v"}, file_ids=[file])
    assert (made.name, made.metadata, made.file_counts.total) == ("a", {"k": "v"}, 1)
    changed = ai.vector_stores.update(made.id, metadata={"l": "w"})
    assert (changed.name, changed.metadata) == ("a", {"l": "w"})
    assert [s.id for s in ai.vector_stores.list(limit=1)][:2] == [made.id, shed]
    assert [s.id for s in ai.vector_stores.list(before=shed).data] == [made.id]
    [text] = ai.vector_stores.files.content(file, vector_store_id=made.id)
    assert text.text.strip() == f"# Tools\n\n{RAKE}"
    ai.vector_stores.files.update(file, vector_store_id=made.id, attributes={"n": 1})
    [hit] = ai.vector_stores.search(made.id, query="rake")
    assert (hit.file_id, hit.attributes, hit.content[0].text) == (file, {"n": 1}, RAKE)
    assert ai.vector_stores.files.delete(file, vector_store_id=made.id).deleted
    assert found(ai, made.id) == []
    ai.vector_stores.files.create(made.id, file_id=file)
    assert found(ai, made.id, "rake") == ["rake.md"]
    ai.files.delete(file)
    assert found(ai, made.id, "rake") == []
    assert ai.vector_stores.delete(made.id).deleted
    with pytest.raises(openai.NotFoundError, match="no vector store"):
        ai.vector_stores.retrieve(made.id)


def test_filters_and_options_of_a_search(ai, shed):
    def by(kind, key, value):
        return {"type": kind, "key": key, "value": value}

    old, new = ["ladder.txt"], ["rake.txt"]
    both = [by("eq", "a.b", "x"), by("eq", "new", True)]
    for filters, names in [
        (by("eq", "year", 2024), new),
        (by("ne", "year", 2024), old),
        (by("gt", "year", 2020), new),
        (by("lte", "year", 2020), old),
        (by("in", "a.b", ["x", "z"]), old),
        (by("in", "a.b", []), []),
        (by("nin", "year", [2020.0]), new),
        ({"type": "and", "filters": both}, []),
        ({"type": "or", "filters": both}, old + new),
    ]:
        assert found(ai, shed, filters=filters) == names, filters
    assert found(ai, shed, max_num_results=1, ranking_options={"ranker": "none"}) == old
    assert sorted(found(ai, shed, [ASK, "rake stairs"])) == old + new
    scores = [hit.score for hit in ai.vector_stores.search(shed, query=ASK)]
    assert found(ai, shed, ranking_options={"score_threshold": sum(scores) / 2}) == old


def test_a_batch_tells_of_each_file_and_can_be_cancelled(ai):
    store = ai.vector_stores.create().id
    batches = ai.vector_stores.file_batches
    files = [("a.txt", RAKE.encode()), ("b.pdf", b"%PDF-1.4 torn"), ("c.txt", b" \n")]
    batch = batches.upload_and_poll(store, files=files)
    assert (batch.status, batch.file_counts.completed, batch.file_counts.failed) == (
        "completed",
        1,
        2,
    )
    failed = batches.list_files(batch.id, vector_store_id=store, filter="failed", limit=1)
    causes = {ai.files.retrieve(f.id).filename: f.last_error for f in failed}
    assert "PDF" in causes["b.pdf"].message and "no text" in causes["c.txt"].message
    assert add(ai, store, "d.bin", bytes(range(256))).last_error.code == "unsupported_file"

    stuck = upload(ai, "e.txt", "The plague has come.")
    batch = batches.create(store, files=[{"file_id": stuck, "attributes": {"n": 1}}])
    assert batch.status == ai.vector_stores.retrieve(store).status == "in_progress"
    until(lambda: ai.vector_stores.files.retrieve(stuck, vector_store_id=store).last_error)
    assert batches.cancel(batch.id, vector_store_id=store).status == "cancelled"
    assert found(ai, store, "It has come") == ["a.txt"]


@pytest.mark.parametrize("size, overlap", [(100, 0), (100, 50), (800, 400)])
def test_chunks_have_the_size_and_the_overlap_that_is_asked_for(ai, server, size, overlap):
    """Each sentence counts as a little under ten tokens."""
    store = ai.vector_stores.create().id
    text = " ".join(f"Boat {i} lies at the old pier." for i in range(200))
    sizes = {"max_chunk_size_tokens": size, "chunk_overlap_tokens": overlap}
    file = add(ai, store, "a.txt", text, chunking_strategy={"type": "static", "static": sizes})
    assert file.chunking_strategy.static.to_dict() == sizes
    shown = operate(server, "GET", f"/v1/collections/{store}/documents/{file.id}%2Fa.txt")
    first, second = (p["text"] for p in shown["passages"][:2])
    boats = first.count("Boat")
    assert boats == int(size / 9.8) and second.startswith(f"Boat {boats - overlap // 10} ")
    [read] = ai.vector_stores.files.content(file.id, vector_store_id=store)
    assert read.text.strip() == text


def test_what_is_not_obeyed_is_refused_by_name(ai, shed):
    late = {"anchor": "created_at", "seconds": 10**8}
    for name, request in {
        "purpose": lambda: ai.files.create(file=("a", b"a"), purpose="fine-tune"),
        "expires_after": lambda: upload(ai, "a", "a", expires_after=late),
        "colour": lambda: ai.files.list(extra_query={"colour": "red"}),
        "after": lambda: ai.files.list(after="x"),
        "file-none": lambda: ai.vector_stores.create(file_ids=["file-none"]),
        "attributes": lambda: add(ai, shed, "a", "a", attributes={"a": [1]}),
        "rewrite_query": lambda: found(ai, shed, rewrite_query=True),
        "filters": lambda: found(ai, shed, filters={"type": "like", "key": "a", "value": 1}),
        "depth": lambda: respond(ai, tools=[search_tool(shed, depth=1)]),
        "vs_none": lambda: respond(ai, tools=[search_tool("vs_none")]),
        "file_search": lambda: respond(ai, model=shed, tools=[search_tool(shed)]),
        "stream": lambda: ai.responses.retrieve("resp_1", stream=True),
    }.items():
        with pytest.raises(openai.APIStatusError, match=name):
            request()


def test_a_collection_is_searched_by_its_name_but_not_deleted(ai, server):
    collection(server, "yard", metadata={"year": 1, "tags": ["a"]})
    [hit] = ai.vector_stores.search("yard", query=ASK)
    assert (hit.filename, hit.attributes) == ("yard/ladder.md", {"year": 1})
    assert "yard" not in [s.id for s in ai.vector_stores.list()]
    with pytest.raises(openai.BadRequestError, match="not made as a vector store"):
        ai.vector_stores.delete("yard")


def test_a_citation_of_any_document_opens_as_a_file(ai, server):
    collection(server, "barn", metadata={"year": 1}, original={"code": 5})
    responses = respond(ai, tools=[search_tool("barn")]), respond(ai, model="barn")
    [file] = {a.file_id for r in responses for a in r.output[-1].content[0].annotations}
    shown = ai.files.retrieve(file)
    assert (shown.id, shown.filename, shown.bytes) == (file, "yard/ladder.md", len(LADDER))
    assert abs(shown.created_at - time.time()) < 600 and shown.expires_at is None
    assert ai.files.content(file).text == LADDER
    in_store = ai.vector_stores.files.retrieve(file, vector_store_id="barn")
    assert (in_store.status, in_store.attributes) == ("completed", {"year": 1})
    assert in_store.created_at == shown.created_at
    [content] = ai.vector_stores.files.content(file, vector_store_id="barn")
    assert LADDER in content.text
    ai.vector_stores.files.update(file, vector_store_id="barn", attributes={"year": 2})
    assert [hit.attributes for hit in ai.vector_stores.search("barn", query=ASK)] == [{"year": 2}]
    other = ai.vector_stores.create(name="other").id
    with pytest.raises(openai.NotFoundError):
        ai.vector_stores.files.retrieve(file, vector_store_id=other)
    with pytest.raises(openai.BadRequestError, match="only an upload"):
        ai.vector_stores.files.create(other, file_id=file)
    assert ai.files.delete(file).deleted and not found(ai, "barn")
    for gone in (file, file[:-1], "file-doc-", "file-doc-6261726e", "file-doc-zz0000aa"):
        with pytest.raises(openai.NotFoundError):
            ai.files.content(gone)


def test_a_file_that_is_not_kept_opens_as_its_text(ai, server):
    page = f"<html><body><p>{LADDER}</p></body></html>"
    files = []
    for name, keeps in (("whole", True), ("read", False)):
        operate(server, "PUT", f"/v1/collections/{name}", {"keep_originals": keeps})
        ai.put(f"/collections/{name}/files/{name}.html", cast_to=object, content=page.encode())
        files += [ai.files.retrieve(file.id) for file in ai.vector_stores.files.list(name)]
    assert {(f.filename, f.bytes, ai.files.content(f.id).text) for f in files} == {
        ("whole.html", len(page), page), ("read.html.txt", len(LADDER), LADDER)}


def test_a_store_lists_uploads_and_other_documents_in_pages(ai, server):
    store = ai.vector_stores.create(name="mixed").id
    add(ai, store, "rake.txt", RAKE)
    operate(server, "PUT", f"/v1/collections/{store}/documents", {"defer": True, "documents": [
        {"id": f"Ölfass {n}/plague", "text": f"The plague {n}."} for n in range(5)]})
    counts = ai.vector_stores.retrieve(store).file_counts
    assert (counts.total, counts.completed, counts.in_progress) == (6, 1, 5)
    names = []
    for file in ai.vector_stores.files.list(store, limit=2, order="asc"):
        names.append(ai.files.retrieve(file.id).filename)
        ai.vector_stores.files.delete(file.id, vector_store_id=store)
    assert names == [f"Ölfass {n}/plague" for n in range(5)] + ["rake.txt"]


def test_the_id_of_a_document_opens_nothing_that_a_search_hides(ai, server):
    collection(server, "loft")
    owners = {name: tenant(server, name, access="write") for name in ("cleo", "dora")}
    for name, owner in owners.items():
        owner.put("/collections/loft/documents", cast_to=object, body={
            "documents": [{"id": "yard/ladder.md", "text": f"{name} has the ladder."}]})
    hits = {hit.content[0].text: hit.file_id for hit in ai.vector_stores.search("loft", query=ASK)}
    assert len(hits) == 3 and all(ai.files.content(id).text == text for text, id in hits.items())
    cleo = owners["cleo"]
    [own] = cleo.vector_stores.search("loft", query=ASK)
    assert cleo.files.content(own.file_id).text == "cleo has the ladder."
    assert cleo.files.content(hits[LADDER]).text == "cleo has the ladder."
    for call in (cleo.files.content, cleo.files.retrieve, cleo.files.delete):
        with pytest.raises(openai.PermissionDeniedError):
            call(hits["dora has the ladder."])
    with pytest.raises(openai.PermissionDeniedError):
        client(server, "reader").files.delete(hits[LADDER])
    with pytest.raises(openai.PermissionDeniedError):
        person(server, "user:ada").files.content(hits[LADDER])


# --- responses


def test_file_search_cites_and_streams(ai, shed):
    tool = search_tool(shed, max_num_results=1)
    with ai.responses.stream(model="default", input=ASK, tools=[tool], include=RESULTS) as events:
        kinds = [event.type.removeprefix("response.") for event in events]
        response = events.get_final_response()
    steps = [f"file_search_call.{step}" for step in ("in_progress", "searching", "completed")]
    assert kinds[:7] == ["created", "in_progress", "output_item.added", *steps, "output_item.done"]
    assert "output_text.annotation.added" in kinds
    search, message = response.output
    assert search.queries == [ASK] and [r.text for r in search.results] == [LADDER]
    [citation] = message.content[0].annotations
    assert (citation.filename, citation.index) == ("ladder.txt", len(response.output_text))
    assert ai.responses.retrieve(response.id).output[0].results is None
    assert ai.responses.retrieve(response.id, include=RESULTS).output[0] == search
    assert [i.type for i in respond(ai, tools=[tool], tool_choice="none").output] == ["message"]


def test_a_capable_model_searches_further_beside_functions(ai, provider, shed):
    tools = [TIDE, search_tool(shed, max_num_results=1)]
    provider.plan(CHAT, calls("file_search", query="rake stairs"), calls("tide"))
    first = respond(ai, tools=tools)
    assert [i.type for i in first.output] == ["file_search_call"] * 2 + ["function_call"]
    assert RAKE in provider.sent(CHAT)[-1]["messages"][-1]["content"]
    result = {"type": "function_call_output", "call_id": first.output[2].call_id, "output": "Low"}
    second = respond(ai, [result], tools=tools, previous_response_id=first.id, max_tool_calls=1)
    sent = provider.sent(CHAT)[-1]
    assert second.output[0].queries == [ASK, "rake stairs"] and len(sent["tools"]) == 1
    assert [m["role"] for m in sent["messages"]] == ["user", "assistant", "tool"]
    assert second.output_text == "Hello there" and second.output[1].content[0].annotations == []

    provider.plan(CHAT, *[calls("file_search", query="rake")] * 4)
    with pytest.raises(openai.InternalServerError, match="without end"):
        respond(ai, tools=tools)


def test_a_small_model_gets_the_best_passages_or_the_functions(ai, server, provider, shed):
    operate(server, "PUT", "/v1/model-checks/tiny-chat@mock", {"way": "none"})
    tools = [TIDE, search_tool(shed)]
    respond(ai, LADDER, model="tiny-chat", tools=tools)
    respond(ai, "Next flood?", model="tiny-chat", tools=tools)
    answered, unanswered = provider.sent(CHAT)[-2:]
    assert "tools" not in answered and str(answered).count(LADDER) == 2
    assert len(unanswered["tools"]) == 1 and unanswered["messages"][0]["content"] == "Next flood?"


@pytest.mark.parametrize("way", ["passages", "none"])
def test_file_search_abstains_as_ask_does(ai, server, provider, shed, way):
    tiny = "tiny-chat"
    operate(server, "PUT", f"/v1/model-checks/{tiny}@mock", {"way": way})
    tools, before = [search_tool(shed)], len(provider.sent(CHAT))
    refusals = 3 if way == "passages" else 0  # With that way, `ask` has the model try.
    provider.plan(CHAT, *(says("The documents do not say.") for _ in range(refusals)))
    response = respond(ai, ABSENT, model=tiny, tools=tools)
    assert response.output_text.startswith("I am not sure")
    assert response.output[-1].content[0].annotations == []
    form = {"format": {"type": "json_object"}}
    *events, end = ai.responses.create(
        input=ABSENT, model=tiny, tools=tools, text=form, stream=True
    )
    [part] = end.response.output[-1].content
    assert (part.type, part.refusal) == ("refusal", response.output_text)
    assert [e.delta for e in events if e.type == "response.refusal.delta"] == [part.refusal]
    assert len(provider.sent(CHAT)) == before + min(refusals, 2)
    assert respond(ai, ABSENT, model=tiny, tools=[TIDE, *tools]).output_text == part.refusal
    assert "green shed" in respond(ai, model=tiny, tools=tools).output_text


def test_a_local_collection_reaches_no_provider_through_a_conversation(ai, server, provider):
    collection(server, "private")
    first = respond(ai, tools=[search_tool("private")])
    operate(server, "PATCH", "/collections/private", {"local_only": True})
    before = len(provider.sent(CHAT))
    for more in ({"previous_response_id": first.id}, {"tools": [search_tool("private")]}):
        with pytest.raises(openai.APIStatusError, match="local_only"):
            respond(ai, **more)
    assert len(provider.sent(CHAT)) == before


def test_file_search_takes_the_default_for_a_model_that_nobody_serves(ai, shed):
    tools = [search_tool(shed)]
    first = respond(ai, model="gpt-4.1", tools=tools)
    assert first.model == "big-chat" and "green shed" in first.output_text
    for last in (first, respond(ai, model="gpt-4.1", tools=tools, tool_choice="none")):
        for _ in range(2):
            last = respond(ai, model="gpt-4.1", previous_response_id=last.id)
            assert last.model == "big-chat"
    *_, end = respond(ai, model="gpt-4.1", tools=tools, stream=True)
    assert end.response.model == "big-chat"
    again = [*first.to_dict()["output"], {"role": "user", "content": "Sure?"}]
    assert respond(ai, again, model="gpt-4.1").model == "big-chat"
    assert respond(ai, model="tiny-chat", tools=tools).model == "tiny-chat"
    for more in (
        {"model": "gpt-4.1", "tools": [TIDE]},
        {"model": "gpt-4.1", "previous_response_id": respond(ai).id},
        {"model": "word-embed", "tools": tools},
    ):
        with pytest.raises(openai.NotFoundError, match=more["model"]):
            respond(ai, **more)


# --- rights


def test_tenants_and_the_read_only_key_keep_to_their_own(server, shed):
    ada = tenant(server, "ada", access="manage", all_points=True, collections=["vs_ada~*"])
    bob = tenant(server, "bob")
    store = ada.vector_stores.create().id
    file = add(ada, store, "ladder.txt", LADDER).id
    response = respond(ada).id
    assert [s.id for s in ada.vector_stores.list()] == [store]
    assert add(bob, store, "rake.txt", RAKE).status == "completed"
    assert found(bob, store) == ["rake.txt"]
    assert bob.vector_stores.retrieve(store).file_counts.total == 1
    reader = client(server, "reader")
    for status, request in [
        (404, lambda: bob.files.content(file)),
        (404, lambda: bob.vector_stores.files.create(store, file_id=file)),
        (404, lambda: bob.vector_stores.files.content(file, vector_store_id=store)),
        (404, lambda: bob.responses.delete(response)),
        (404, lambda: respond(bob, previous_response_id=response)),
        (403, bob.vector_stores.create),
        (403, lambda: bob.vector_stores.delete(store)),
        (403, lambda: found(ada, shed)),
        (403, lambda: upload(tenant(server, "cyd", access="read"), "a", "a")),
        (403, lambda: respond(reader, store=True)),
    ]:
        with pytest.raises(openai.APIStatusError) as refused:
            request()
        assert refused.value.status_code == status
    everywhere = tenant(server, "dan", all_points=True).api_key
    assert server.call("GET", "/collections/.openai", headers={"api-key": everywhere})[0] == 403
    assert respond(reader, tools=[search_tool(shed)]).store is False


def test_no_alias_leads_a_tenant_to_the_uploads_of_others(ai, server):
    upload(ai, "a.txt", RAKE)
    alias = {"collection_name": ".openai", "alias_name": "kept"}
    operate(server, "POST", "/collections/aliases", {"actions": [{"create_alias": alias}]})
    key = tenant(server, "mal", all_points=True).api_key
    status, _ = server.call("POST", "/collections/kept/points/scroll", {}, headers={"api-key": key})
    assert status == 403
    assert operate(server, "POST", "/collections/kept/points/scroll", {})["points"]


def test_a_request_counts_once_against_the_limits(server, shed):
    eve = tenant(server, "eve", {"limits": "r=requests:1/h"}, all_points=True)
    assert found(eve, shed, [ASK, "rake"])
    with pytest.raises(openai.RateLimitError):
        found(eve, shed)


def test_a_response_is_withheld_once_its_document_is_closed(server):
    collection(server, "team", readers=["group:yard"])
    ada = person(server, "user:ada", "group:yard")
    first = respond(ada, tools=[search_tool("team")])
    later = respond(ada, "Say it again.", previous_response_id=first.id)
    asked = respond(ada, model="team")
    assert "green shed" in first.output_text and "green shed" in asked.output_text
    assert person(server, "user:ada", "group:yard", "group:new").responses.retrieve(first.id)
    with pytest.raises(openai.NotFoundError, match="no stored response"):
        person(server, "user:bob", "group:yard").responses.retrieve(first.id)
    closed = {"documents": ["yard/ladder.md"], "readers": ["group:office"]}
    operate(server, "POST", "/v1/collections/team/documents/readers", closed)
    for response in (first, later, asked):
        with pytest.raises(openai.NotFoundError, match="no longer read"):
            ada.responses.retrieve(response.id)
        with pytest.raises(openai.NotFoundError, match="no longer read"):
            respond(ada, previous_response_id=response.id)
        ada.responses.delete(response.id)


@pytest.mark.parametrize("question", [WHICH, f"{ASK} {WHICH}", ASK])
def test_a_list_of_files_is_withheld_once_one_is_closed(server, provider, question):
    def put(name, *readers):
        documents = [{"id": name, "text": "Nothing else.", "readers": readers}]
        operate(server, "PUT", "/v1/collections/team/documents", {"documents": documents})

    operate(server, "DELETE", "/collections/team")
    collection(server, "team")
    put("merger.md", "user:ada")
    ada = person(server, "user:ada")
    before = len(provider.sent(CHAT))
    if question == ASK:
        provider.plan(CHAT, calls("list"))
    first = respond(ada, question, model="team")
    assert "merger.md" in first.output_text + str(provider.sent(CHAT)[before:])
    put("new.md", "user:ada")
    later = respond(ada, "Say it again.", previous_response_id=first.id)
    put("merger.md", "user:bob")
    for response in (first, later):
        with pytest.raises(openai.NotFoundError, match="no longer read"):
            ada.responses.retrieve(response.id)


@pytest.mark.parametrize("query", [
    "SELECT sum(weight * cost) FROM crates JOIN tariffs USING (item)",
    "SELECT sum(weight * cost) FROM tariffs JOIN crates USING (item)",
    "SELECT cost FROM tariffs WHERE 0",
    "SELECT no_such_column FROM tariffs",
])
def test_a_response_is_withheld_once_a_table_of_its_sql_is_closed(server, provider, query):
    """The model reads only the documents that the search finds, and none of those has a table."""
    operate(server, "DELETE", "/collections/team")
    collection(server, "team")
    put_files(server, {f"yard/{n}.md": f"{LADDER} It has {n} rungs." for n in range(45)})
    put_files(server, {"crates.csv": "item,weight\nfig,3\nyam,4\n", "unread.csv": "a,b\n1,2\n",
                       "tariffs.csv": "item,cost\nfig,1000\nyam,100\n"})
    ada = person(server, "user:ada")
    provider.plan(CHAT, calls("sql", query=query))
    response = respond(ada, model="team")
    *_, asked, _, result = provider.sent(CHAT)[-1]["messages"]
    assert result["role"] == "tool" and ".csv" not in asked["content"]
    assert "JOIN" not in query or "3400" in result["content"]
    assert is_withheld_without(server, ada, response, "tariffs.csv")
    assert is_withheld_without(server, ada, response, "crates.csv") == ("WHERE" not in query)
    assert is_withheld_without(server, ada, response, "unread.csv") == ("no_such" in query)


def test_a_sum_is_withheld_once_any_of_its_files_is_closed(server, provider):
    """They are more than the model gets as passages."""
    operate(server, "DELETE", "/collections/team")
    operate(server, "PUT", "/v1/collections/team")
    dates = [f"{year}-{month:02}" for year in range(2020, 2025) for month in range(1, 13)]
    months = {f"sales-{d}.csv": f"date,amount\n{d}-01,100\n{d}-02,11\n" for d in dates}
    put_files(server, months)
    ada = person(server, "user:ada")
    response = respond(ada, "What is the total amount?", model="team")
    assert "6660" in str(provider.sent(CHAT)[-1]["messages"]).replace(",", "")
    assert [name for name in months if not is_withheld_without(server, ada, response, name)] == []


def test_a_response_may_rest_on_a_point_of_no_document(ai, server):
    collection(server, "loose")
    points, every = "/collections/loose/points", {"filter": {}}
    stored = operate(server, "POST", f"{points}/scroll", {"with_vector": True})["points"]
    operate(server, "POST", f"{points}/delete?wait=true", every)
    operate(server, "PUT", f"{points}?wait=true", {"points": [
        {"id": i, "vector": p["vector"], "payload": {"text": p["payload"]["text"]}}
        for i, p in enumerate(stored)]})
    response = respond(ai, tools=[search_tool("loose")])
    assert "green shed" in ai.responses.retrieve(response.id).output_text
    operate(server, "POST", f"{points}/delete?wait=true", every)
    with pytest.raises(openai.NotFoundError, match="is gone"):
        ai.responses.retrieve(response.id)


def test_nothing_is_kept_in_a_collection_of_somebody_else(tmp_path, provider):
    with Shoald(tmp_path / "data", args=arguments(provider)) as server:
        ai = client(with_models(server))
        operate(server, "PUT", "/collections/.openai", {})
        assert "reserved name" in respond(ai).warning
        operate(server, "DELETE", "/collections/.openai")
        assert respond(ai).store and holders(server.data, "takes_readers")


def test_a_conversation_goes_on_at_another_gateway(ai, server, provider, tmp_path):
    """From here on the server is a cluster, where a collection's first readers take ten seconds."""
    first = respond(ai, "One", instructions="Be brief.")
    assert ai.responses.retrieve(first.id) == first
    with Shoald(tmp_path / "b", roles="gateway", join=server.nng, args=arguments(provider)) as b:
        second = respond(client(with_models(b)), "Two", previous_response_id=first.id)
        ai.responses.delete(first.id)
        third = respond(ai, "Three", previous_response_id=second.id, store=False)
        said = [m["content"] for m in provider.sent(CHAT)[-1]["messages"]]
        assert said == ["One", "Hello there", "Two", "Hello there", "Three"]

        collection(server, "homely", {"zones": ["home"]})
        zoned = respond(ai, tools=[search_tool("homely")])
        assert ai.responses.retrieve(zoned.id)
        for missing in (first, third, zoned):
            with pytest.raises(openai.NotFoundError):
                client(b).responses.retrieve(missing.id)
    assert ".openai" not in str(operate(server, "GET", "/collections")) + str(ai.models.list())


def test_erasure_and_backups_take_uploads_and_responses_along(tmp_path, provider):
    with Shoald(tmp_path / "data", args=arguments(provider)) as server:
        ai = client(with_models(server))
        store = ai.vector_stores.create().id
        secret = add(ai, store, "a.txt", "The ladder is kept in Zanzibar.").id
        other = add(ai, store, "b.txt", RAKE).id
        assert "Zanzibar" in respond(ai, tools=[search_tool(store)]).output_text
        ada = tenant(server, "ada")
        upload(ada, "a.txt", "Timbuktu")
        respond(ada, "Timbuktu")
        assert holders(server.data, "Zanzibar") and holders(server.data, "Timbuktu")
        path = f"/v1/collections/{store}/documents/erase"
        operate(server, "POST", path, {"documents": [f"{secret}/a.txt"]})
        assert not holders(server.data, "Zanzibar")
        operate(server, "POST", "/v1/tenants/ada/erase", {"from_disks": True})
        assert not holders(server.data, "Timbuktu")

        backup = operate(server, "POST", "/v1/snapshots", {})["name"]
        for name in (store, ".openai"):
            operate(server, "DELETE", f"/collections/{name}")
        operate(server, "POST", f"/v1/snapshots/{backup}/restore", {})
        assert ai.files.content(other).text == RAKE
        assert [f.id for f in ai.vector_stores.files.list(store)] == [other]


# --- bounds and expiry


def test_what_is_kept_is_bounded(tmp_path, provider):
    with Shoald(tmp_path / "data", args=arguments(provider, "--keep-bytes", "256KiB")) as server:
        ai = client(with_models(server))
        upload(ai, "a", "a" * 200_000)
        with pytest.raises(openai.BadRequestError, match="--keep-bytes"):
            upload(ai, "b", "b")
        oldest, *others = [respond(ai).id for _ in range(3)]
        assert all(ai.responses.retrieve(one) for one in others)
        with pytest.raises(openai.NotFoundError):
            ai.responses.retrieve(oldest)


def test_uploads_responses_and_stores_expire(tmp_path, provider):
    with Shoald(tmp_path / "data", args=arguments(provider, "--keep-responses", "1s")) as server:
        ai = client(with_models(server))
        lasting = upload(ai, "a", "a")
        upload(ai, "b", "b", expires_after={"anchor": "created_at", "seconds": 1})
        respond(ai)
        store = ai.vector_stores.create(expires_after={"anchor": "last_active_at", "days": 2})

        def leave_idle(days):
            metadata = {"openai_last_active_at": int(time.time()) - days * 86400}
            operate(server, "PATCH", f"/collections/{store.id}", {"metadata": metadata})

        leave_idle(1)
        found(client(server, "reader"), store.id)
        assert ai.vector_stores.retrieve(store.id).expires_at >= store.expires_at
        leave_idle(3)
        assert ai.vector_stores.retrieve(store.id).status == "expired"
        with pytest.raises(openai.BadRequestError, match="has expired"):
            found(ai, store.id)
        leave_idle(10)
        until(lambda: not operate(server, "GET", "/collections")["collections"], [server])
        count = "/collections/.openai/points/count"
        until(lambda: operate(server, "POST", count, {})["count"] == 1, [server])
        assert [f.id for f in ai.files.list()] == [lasting]


def test_a_store_follows_its_source_and_takes_it_along(tmp_path, provider):
    drive = fill(tmp_path / "drive", {"ladder.txt": LADDER, "rake.txt": RAKE})
    args = arguments(provider, "--keep-uploads", "1s", "--source-roots", drive)
    with Shoald(tmp_path / "data", args=args) as server:
        ai = client(with_models(server))
        deleted, expired = (ai.vector_stores.create().id for _ in range(2))
        for store in (expired, deleted):
            source = f"/v1/collections/{store}/sources/s"
            operate(server, "PUT", source, {"address": str(drive), "on_demand": True})
        until(lambda: operate(server, "POST", f"{source}/sync", {"until": "all"})["reached"])
        (drive / "ladder.txt").unlink()
        assert found(ai, deleted) == ["s/rake.txt"]
        ai.vector_stores.delete(deleted)
        overdue = {"metadata": {"openai_last_active_at": 1, "openai_expires_after_days": 1}}
        copy = f"copy-{expired}"  # It is no store, and so does not expire.
        operate(server, "PUT", f"/collections/{copy}", overdue)
        operate(server, "PATCH", f"/collections/{expired}", overdue)
        until(lambda: len(operate(server, "GET", "/collections")["collections"]) == 1, [server])
        assert not ai.vector_stores.list().data
        assert operate(server, "GET", "/v1/sources")["sources"] == []
        assert operate(server, "GET", "/collections")["collections"] == [{"name": copy}]


@pytest.mark.parametrize(
    "roles, more", [("gateway,catalog", []), ("gateway,node,catalog", ["--keep-responses", "0s"])]
)
def test_responses_work_where_none_is_stored(tmp_path, provider, roles, more):
    with Shoald(tmp_path / "data", roles=roles, args=arguments(provider, *more)) as server:
        ai = client(with_models(server))
        response = respond(ai)
        assert (response.output_text, response.store) == ("Hello there", False)
        with pytest.raises(openai.InternalServerError, match="stored"):
            respond(ai, store=True)
        assert operate(server, "GET", "/v1/status")["collections"] == []
