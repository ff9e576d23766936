"""Images in place of vectors, with a mock provider that sees the words in a picture's bytes."""

import base64
import json

import pytest
from provider import DIM, Provider, whole
from qdrant_client import QdrantClient, models
from shoald import ALL_ROLES, Shoald, until

PNG = b"\x89PNG\r\n\x1a\n"
THINGS = ["boat", "ladder", "lamp", "anchor", "kettle"]
# The list of models tells by their owners which form of request a server takes.
OWNERS = {"clip": "infinity", "vl-embed": "vllm", "any-embed": "sglang", "word-embed": "openai"}


class Viewer(Provider):
    def usual(self, path, body):
        if path == "/v1/models":
            listed = [{"id": name, "owned_by": owner} for name, owner in OWNERS.items()]
            listed[0]["capabilities"] = ["embed", "image_embed"]
            return whole(200, {"data": listed})
        if path != "/v1/embeddings":
            return whole(404, {})
        owner = OWNERS[body["model"]]
        if owner == "vllm" and "messages" in body:
            urls = [body["messages"][0]["content"][0]["image_url"]["url"]]
        elif owner == "infinity" and body.get("modality") == "image":
            urls = body["input"]
        elif isinstance(body["input"][0], str):
            return self.embeddings(body)
        elif owner == "sglang":
            urls = [item["image"] for item in body["input"]]
        else:
            return whole(400, {"error": {"message": "input must be strings"}})
        return self.embeddings({"input": [seen_in(url) for url in urls]})


def seen_in(url):
    if url.startswith("https://"):
        return url.rsplit("/", 1)[1]
    data = base64.b64decode(url.removeprefix("data:image/png;base64,"), validate=True)
    return data.removeprefix(PNG).decode()


def picture(thing, size=0):
    return base64.b64encode(PNG + thing.encode().ljust(size)).decode()


def create(server, name, size=DIM, **settings):
    vectors = {"size": size, "distance": "Cosine"}
    server.ok("PUT", f"/collections/{name}", {"vectors": vectors, **settings})


def store(server, name, *vectors):
    points = [{"id": i, "vector": vector} for i, vector in enumerate(vectors)]
    return server.call("PUT", f"/collections/{name}/points?wait=true", {"points": points})


def refused(reply, status, words):
    assert reply[0] == status and words in json.dumps(reply[1]), reply


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    """The second gateway knows the provider only through the first."""
    folder = tmp_path_factory.mktemp("images")
    with (
        Viewer() as provider,
        Shoald(folder / "a", name="a", args=["--provider", f"{provider.url},batch=2"]) as a,
        Shoald(folder / "b", name="b", roles="gateway", join=a.nng) as b,
    ):
        until(lambda: len(b.ok("GET", "/v1/status")["models"]) == len(OWNERS), [a, b])
        yield provider, a, b


@pytest.mark.parametrize("model", ["clip", "vl-embed", "any-embed"])
@pytest.mark.parametrize("over_grpc", [False, True])
@pytest.mark.parametrize("is_relayed", [False, True])
def test_images_are_found_by_images_and_by_texts(running, model, over_grpc, is_relayed):
    server, name = running[1 + is_relayed], f"{model}-{over_grpc}-{is_relayed}"
    create(server, name)
    client = QdrantClient(f"http://{server.http}", grpc_port=int(server.nng.rsplit(":", 1)[1]),
                          prefer_grpc=over_grpc, cloud_inference=True, timeout=60)
    images = [models.Image(image=picture(thing), model=model) for thing in THINGS]
    texts = [models.Document(text=thing, model=model) for thing in THINGS]
    mixed = [*images[:3], texts[3], images[4]]
    client.upsert(name, [models.PointStruct(id=i, vector=v) for i, v in enumerate(mixed)])
    for queries in (images, texts):
        best = [client.query_points(name, query, limit=1).points[0] for query in queries]
        assert [(p.id, round(p.score, 3)) for p in best] == [(i, 1) for i in range(len(THINGS))]
    client.close()


def test_every_form_of_an_image_gives_the_same_vector_without_the_prefix_of_texts(running):
    server = running[2]
    create(server, "forms", embedder_config={"passage_prefix": "passage: "})
    forms = [picture("boat"), "data:image/png;base64," + picture("boat"), picture("boat", 8 << 20),
             base64.encodebytes(PNG + b"boat".ljust(200)).decode(), "https://example.invalid/boat"]
    assert store(server, "forms", *({"image": form, "model": "clip"} for form in forms))[0] == 200
    found = server.ok("POST", "/collections/forms/points/query",
                      {"query": {"text": "boat", "model": "clip"}})["points"]
    assert [round(point["score"], 3) for point in found] == [1] * len(forms)


def test_a_refused_image_names_the_cause_and_stores_nothing(running):
    provider, _, server = running
    create(server, "wrong", sparse_vectors={"words": {}})
    good = {"image": picture("boat"), "model": "clip"}
    for image in ("/srv/private.png", "file:///srv/private.png", "", [1, 2]):
        refused(store(server, "wrong", good, {**good, "image": image}), 400, "in base64")
    assert not provider.has_seen("private.png")
    refused(store(server, "wrong", good, {**good, "model": "word-embed"}), 400, "not these images")
    refused(store(server, "wrong", {**good, "model": "absent"}), 400, "--provider")
    refused(store(server, "wrong", {"image": picture("boat")}), 400, "model")
    refused(store(server, "wrong", {"words": good}), 400, "no sparse vector")
    refused(store(server, "wrong", {"object": {}, "model": "clip"}), 501, "an object")
    assert server.ok("POST", "/collections/wrong/points/count", {})["count"] == 0


def test_no_image_of_a_local_collection_leaves(running):
    provider, *servers = running
    for i, server in enumerate(servers):
        create(server, f"local{i}", local_only=True)
        reply = store(server, f"local{i}", {"image": picture("secret"), "model": "clip"})
        refused(reply, 403, "local_only")
    assert not provider.has_seen(picture("secret"))


def test_an_image_costs_the_same_tokens_whatever_its_size(tmp_path):
    with Viewer() as provider:
        provider.tells_usage = False
        args = ["--provider", provider.url, "--limits", "e=embedded_tokens:2500/24h"]
        with Shoald(tmp_path / "a", args=args) as server:
            create(server, "paid")
            image = {"image": picture("boat", 100_000), "model": "clip"}
            assert [store(server, "paid", image)[0] for _ in range(4)] == [200, 200, 200, 429]


def test_a_model_of_a_worker_does_not_take_an_image_for_a_text(tmp_path):
    with Shoald(tmp_path / "a", roles=ALL_ROLES, kinds=["embedder"]) as server:
        create(server, "own", 384)
        image = {"image": picture("boat"), "model": "sentence-transformers/all-MiniLM-L6-v2"}
        refused(store(server, "own", image), 501, "reads only text")


def test_no_image_leaves_the_zones_of_its_collection(tmp_path):
    with Viewer() as provider:
        args = ["--zone", "home", "--provider", f"{provider.url},zone=cloud"]
        with Shoald(tmp_path / "a", args=args) as server:
            image = {"image": picture("secret"), "model": "clip"}
            create(server, "narrow", zones=["home"])
            refused(store(server, "narrow", image), 503, "in the zones [home]")
            assert not provider.has_seen(picture("secret"))
            create(server, "wide", zones=["home", "cloud"])
            assert store(server, "wide", image)[0] == 200
