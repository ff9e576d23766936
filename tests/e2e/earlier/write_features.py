"""Writes what test_earlier_features.py opens, by the programs of a commit from 0.4.0 on:

    SHOAL_BIN_DIR=BUILD/bin PYTHONPATH=tests/e2e python tests/e2e/earlier/write_features.py COMMIT

The outcome is earlier/features/COMMIT.tar.xz. It holds the formats that only a feature writes.

    data/      the data directory of a server that was killed: readers, an original in a file of its
               own, tables, a source with rules, a vector store, a stored response, a model alias, a
               price, settings of format 3, a sleeping collection and the snapshot of one shard
    store/     a backup of that server, and the sleeping collection
    drive/     the folder of that source
    kept.json  the keys, and what that server answered: [key, method, path, body, result]
    user/      a user's folder of notes, and the data directory of all the user's folders

Sources and indexes of folders store absolute paths, so all is written and opened in a fixed place.
"""

import json
import sys

import openai
from provider import Provider
from shoald import until
from test_access import token
from test_earlier_features import (
    DOCS,
    FEATURES,
    MANUAL,
    OPERATOR,
    fixed_place,
    server_of,
    user_of,
)
from write import pack

DRIVE = {"handbook/tides.md": "# Tides\n\nHigh water is at noon.\n",
         "hr/pay.md": "# Pay\n\nThe warden earns ninety crowns.\n"}


def operate(server, method, path, body=None):
    return server.ok(method, path, body, headers=OPERATOR)


def fill_documents(server, drive):
    operate(server, "PUT", DOCS, {"shard_number": 2})
    operate(server, "PUT", f"{DOCS}/files/manual.md", MANUAL)
    operate(server, "PUT", f"{DOCS}/files/fees.csv", b"boat,fee\nGull,120\nTern,180\n")
    operate(server, "PUT", f"{DOCS}/documents", {"documents": [
        {"id": "plan.md", "text": "The board plans a new pier.", "readers": ["group:board"]}]})
    for name, text in DRIVE.items():
        (drive / name).parent.mkdir(parents=True)
        (drive / name).write_text(text)
    operate(server, "PUT", f"{DOCS}/sources/drive", {"address": str(drive), "readers": [
        {"path": "handbook/", "readers": "everybody"}, {"path": "hr/", "readers": ["group:hr"]}]})
    until(lambda: len(operate(server, "GET", f"{DOCS}/documents")["documents"]) == 5, [server])
    operate(server, "POST", f"{DOCS}/sources/drive/sync", {"wait_ms": 30000})
    operate(server, "POST", f"{DOCS}/optimize")
    assert list(server.data.glob("shards/*/attachments/*"))


def fill_points(server):
    for name, datatype in ("halves", "turbo8"), ("sleeper", "float32"):
        operate(server, "PUT", f"/collections/{name}", {
            "vectors": {"size": 2, "distance": "Dot", "datatype": datatype}, "shard_number": 2})
        operate(server, "PUT", f"/collections/{name}/points?wait=true", {"points": [
            {"id": i, "vector": [i, 1], "payload": {"n": i}} for i in range(20)]})
    operate(server, "POST", "/collections/halves/shards/1/snapshots")


def fill_openai(server):
    """Returns the paths of what it has stored."""
    ai = openai.OpenAI(base_url=f"http://{server.http}/v1", api_key=OPERATOR["api-key"])
    upload = ai.files.create(file=("shed.txt", b"The ladder is in the shed."), purpose="assistants")
    store = ai.vector_stores.create(name="garden")
    ai.vector_stores.files.create_and_poll(upload.id, vector_store_id=store.id)
    response = ai.responses.create(model="big-chat", input="Hello")
    return [f"/v1/files/{upload.id}", f"/v1/files/{upload.id}/content",
            f"/v1/vector_stores/{store.id}/files", f"/v1/responses/{response.id}"]


def make_keys():
    secret = OPERATOR["api-key"]
    grants = [{"collection": "docs", "access": "r"}]
    return {"operator": secret, **{
        name: token({"access": grants, "readers": [f"group:{name}"]}, secret)
        for name in ("hr", "board")}}


def requests(stored):
    for key in "operator", "hr", "board":
        yield key, "GET", f"{DOCS}/documents", None
        yield key, "POST", "/collections/docs/points/scroll", {"limit": 100, "with_vector": True}
        yield key, "POST", f"{DOCS}/grep", {"pattern": "warden|pier|noon"}
    yield "hr", "POST", f"{DOCS}/sql", {"query": "SELECT sum(fee) FROM fees"}
    for name in "halves", "sleeper":
        yield "operator", "POST", f"/collections/{name}/points/scroll", {
            "limit": 100, "with_vector": True}
    for path in *stored, "/v1/model-aliases", "/v1/prices":
        yield "operator", "GET", path, None


def write_server(folder, provider):
    (folder / "drive").mkdir()
    server = server_of(folder, "data", provider).start()
    try:
        until(lambda: operate(server, "GET", "/v1/status")["models"], [server])
        fill_documents(server, folder / "drive")
        fill_points(server)
        stored = fill_openai(server)
        operate(server, "PUT", "/v1/model-aliases/chat", {"targets": [{"model": "big-chat"}]})
        operate(server, "PUT", "/v1/prices/big-chat", {"input": 2, "output": 8})
        keys = make_keys()
        answers = [[key, *request, server.ok(*request, headers={"api-key": keys[key]})]
                   for key, *request in requests(stored)]
        operate(server, "POST", "/v1/collections/sleeper/sleep")
        operate(server, "POST", "/v1/snapshots")
    finally:
        server.kill()
    (folder / "kept.json").write_text(json.dumps({"keys": keys, "answers": answers}))


def write_folder(folder, provider):
    user = user_of(folder / "user", provider)
    user.run("--wait", "search", "./notes", "harbour")
    until(lambda: not user.servers())
    for of_that_run in "log", "key", "ready", "output", "mounts", "inbox":
        (user.index() / of_that_run).unlink(missing_ok=True)


def main(commit):
    FEATURES.mkdir(exist_ok=True)
    with fixed_place() as folder, Provider() as provider:
        write_server(folder, provider)
        write_folder(folder, provider)
        pack(folder, ["data", "store", "drive", "kept.json", "user/notes", "user/.local"],
             FEATURES / f"{commit}.tar.xz")


if __name__ == "__main__":
    main(sys.argv[1])
