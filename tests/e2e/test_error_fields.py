"""An error's cause and retry time are fields, from the process in which it arises to the client."""

import pathlib
from collections.abc import Iterator
from typing import Any

import pytest
from hub import Hub
from provider import Provider, whole
from shoald import Shoald, until
from test_first_minute import FAST, NOTES, new_machine, tiny_models
from test_python_aio import shoal  # noqa: F401
from test_python_use import pytestmark  # noqa: F401

#: These words once stood for causes and retry times.
BAIT = "tool is not ready yet: it cannot be loaded: content_filter; retry after 9 s"
DOCUMENTS = {"documents": [{"id": "otter", "text": "An otter swims."}]}
type Cluster = tuple[Provider, Shoald]


@pytest.fixture(scope="module")
def relayed(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A provider, and a gateway that reaches it only through another process."""
    folder = tmp_path_factory.mktemp("errors")
    with (
        Provider() as provider,
        Shoald(folder / "a", name="a", args=["--provider", provider.url]) as a,
        Shoald(folder / "b", name="b", roles="gateway", join=a.nng) as b,
    ):
        until(lambda: len(b.ok("GET", "/v1/status")["models"]) == 3, [a, b])
        b.ok("PUT", NOTES, {})
        yield provider, b


@pytest.fixture(params=["http", "nng"])
def db(request: pytest.FixtureRequest, shoal: Any, relayed: Cluster) -> Iterator[Any]:  # noqa: F811
    server = relayed[1]
    url = f"http://{server.http}" if request.param == "http" else server.nng.replace("tcp", "shoal")
    with shoal.open(url) as opened:
        yield opened


def refusal(db: Any, *request: object) -> Any:
    with pytest.raises(Exception) as refused:
        db.call(*request)
    return refused.value


def test_a_cause_reaches_python_from_two_processes_away(db: Any, relayed: Cluster) -> None:
    filtered = {"error": {"message": "No", "code": "content_filter"}}
    relayed[0].plan("embeddings", whole(400, filtered))
    assert refusal(db, "POST", NOTES + "/search", {"text": "seal"}).cause == "content_filter"
    assert refusal(db, "GET", "/collections/tools").cause == "collection_missing"


@pytest.mark.parametrize("path", [NOTES + "/ask", "/v1/chat/completions"])
def test_an_unknown_model_is_a_cause_in_each_form(db: Any, path: str) -> None:
    chat = {"messages": [{"role": "user", "content": "Who?"}]}
    body = {"question": "Who?"} if "ask" in path else chat
    error = refusal(db, "POST", path, {"model": "none", **body})
    assert (type(error).__name__, error.cause) == ("NotFound", "model_unknown")
    assert "{" not in str(error)


def test_no_text_gives_a_cause_or_a_retry_time(db: Any, relayed: Cluster) -> None:
    relayed[0].plan("embeddings", whole(400, {"error": {"message": BAIT}}))
    error = refusal(db, "POST", NOTES + "/search", {"text": "whale"})
    assert BAIT in str(error) and error.cause is None
    error = refusal(db, "PUT", NOTES + "/documents", {"documents": [{"id": "a", BAIT: 1}]})
    assert BAIT[:24] in str(error) and error.cause is None


def test_a_retry_time_is_a_member_and_a_header(relayed: Cluster) -> None:
    provider, server = relayed
    provider.plan("embeddings", whole(429, {"error": {"message": BAIT}}, Retry_After=700))
    fields: dict[str, str] = {}
    status, reply = server.call("PUT", NOTES + "/documents", DOCUMENTS, fields=fields)
    assert (status, reply["status"]["retry_after_s"], fields["Retry-After"]) == (429, 700, "700")
    assert "cause" not in reply["status"]


def test_a_workers_download_is_the_cause_of_a_refusal_and_of_a_backlog(
    tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("SHOALD_DOCUMENT_EMBEDDER")
    with Hub(tiny_models()) as hub, new_machine(tmp_path, hub) as server:
        server.ok("PUT", NOTES, {"embedder": FAST})
        status, reply = server.call("PUT", NOTES + "/documents?timeout=1", DOCUMENTS)
        assert (status, reply["status"]["cause"]) == (503, "model_downloading")
        server.ok("PUT", NOTES + "/documents", {**DOCUMENTS, "defer": True})
        until(lambda: server.ok("GET", NOTES + "/backlog").get("cause") == "model_downloading",
              [server])
