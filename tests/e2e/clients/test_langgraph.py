"""shoal.langgraph: beside LangGraph's store in memory, in a graph, and in what is Shoal's own."""

import asyncio
import datetime
import os
import random
import sys

import pytest
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.store.base import GetOp, PutOp
from langgraph.store.memory import InMemoryStore
from python_package import ROOT
from shoald import BIN, until

sys.path.insert(0, str(ROOT / "python"))
os.environ.update(SHOAL_LIBRARY=str(BIN.parent / "lib/libshoal-embedded.so"))

import shoal
from shoal.langgraph import ShoalStore

SEED = int(os.environ.get("SHOAL_TEST_SEED", "1"))
ADA = ("users", "ada")
WORDS = ["bees", "oslo", "tea", "rain", "ferry", "chess"]
VALUES = [None, 2, 2.0, 2.5, "2", "", "a", ["a"], ["a", "b"], [], {"x": 2}, {"x": 2, "y": "a"}]


def letters(texts):
    return [[text.count(letter) + 0.1 for letter in "abcefhilnorsty"] for text in texts]


@pytest.fixture(scope="module")
def db():
    with shoal.open(embedder=False) as opened:
        yield opened


@pytest.fixture
def name(request):
    return request.node.name


def seen(items):
    return {(item.namespace, item.key): item.value for item in items}


def test_random_calls_give_what_the_store_in_memory_gives(db, name):
    r = random.Random(SEED)
    index = {"embed": letters, "dims": 14, "fields": ["texts[*]"]}
    stores = ours, theirs = ShoalStore(db, name, index=index), InMemoryStore(index=index)
    ours.setup()

    def namespace():
        return tuple(r.choices(["a", "ab", "a/b"], k=r.randint(1, 3)))

    for n in range(80):
        place = namespace(), r.choice(["k", "k.md", "..k"])
        value = {"v": r.choice(VALUES), "n": r.randrange(9),
                 "texts": [" ".join(r.sample(WORDS, 2)) + f" {n}.{i}" for i in range(2)]}
        for store in stores:
            store.put(*place, value)
    for _ in range(80):
        prefix = namespace()[: r.randrange(3)]
        filter = r.choice([{"v": r.choice(VALUES)}, {"v": {"$ne": r.choice(VALUES)}},
                           {"v": {"$eq": r.choice(VALUES)}}, {"never": {"$ne": 1}},
                           {"n": {"$gt": 2, "$lte": 6.5}}, None])
        assert seen(ours.search(prefix, filter=filter, limit=100)) == seen(
            theirs.search(prefix, filter=filter, limit=100)), filter
        asked = {"query": r.choice(WORDS), "filter": filter, "limit": 3, "offset": r.randrange(3)}
        got, wanted = ([item.score for item in s.search(prefix, **asked)] for s in stores)
        assert got == pytest.approx(wanted, abs=1e-3), asked
        asked = {"prefix": ("*", *prefix)[r.randrange(2):], "suffix": namespace()[2:],
                 "max_depth": r.choice([None, 2]), "offset": r.randrange(2)}
        assert ours.list_namespaces(**asked) == theirs.list_namespaces(**asked), asked


def test_a_store_without_items_is_empty_and_makes_nothing(db, name):
    store = ShoalStore(db, name)
    store.delete(ADA, "home")
    assert (store.get(ADA, "home"), store.search(ADA, query="tea")) == (None, [])
    assert store.list_namespaces() == [] and name not in db


def test_a_value_comes_back_as_it_was_put(db, name):
    store = ShoalStore(db, name)
    value = {"z": None, "": [1, 1.5, True, {}], 'a."b': "---\nx: 1\n---\n\n<b>\0</b> ",
             "l": "x " * 50_000}
    assert store.batch([PutOp(ADA, "odd", value), GetOp(ADA, "odd")])[1].value == value
    assert [item.value for item in store.search(ADA, query="x")] == [value]


def test_a_read_prolongs_an_item_without_changing_it(db, name):
    store = ShoalStore(db, name, ttl={"default_ttl": 60})
    store.put(ADA, "old", {"text": "tea"})
    store.put(ADA, "new", {"text": "rain"})
    store.put(ADA, "brief", {"text": "ferry"}, ttl=1 / 60)
    until(lambda: store.get(ADA, "brief", refresh_ttl=False) is None)
    assert store.search(ADA, query="ferry", refresh_ttl=False) == []
    [before] = db[name].get(["users.ada..old"])
    item = store.get(ADA, "old", refresh_ttl=False)
    assert db[name].get([before.id]) == [before]
    until(lambda: store.get(ADA, "old") == item and
          db[name].get([before.id])[0].expires_at > before.expires_at)
    assert [item.key for item in store.search(ADA)] == ["new", "old"]
    store.put(ADA, "old", {"text": "tea"}, ttl=None)
    assert db[name].get([before.id])[0].expires_at is None
    again = store.get(ADA, "old")
    assert again.created_at == item.created_at and again.updated_at > item.updated_at
    assert abs(again.updated_at - datetime.datetime.now(datetime.UTC)).total_seconds() < 600


def test_tenants_have_their_own_items(db, name):
    ShoalStore(db, name).setup()
    ada, bob = (ShoalStore(db.acting_for(tenant=tenant), name) for tenant in ("ada", "bob"))
    ada.put(("notes",), "drink", {"text": "tea"})
    assert bob.get(("notes",), "drink") is None and bob.list_namespaces() == []
    assert [len(store.search((), query="tea")) for store in (ada, bob)] == [1, 0]


def test_another_embedder_is_refused(db, name):
    ShoalStore(db, name, index={"embed": letters}).put(ADA, "drink", {"text": "tea"})
    with pytest.raises(shoal.InvalidRequest, match="letters"):
        ShoalStore(db, name, index={"embed": lambda texts: letters(texts)}).search(ADA, query="tea")


def test_a_graph_remembers_with_an_asynchronous_embedder(db, name):
    async def embed(texts):
        await asyncio.sleep(0)
        return letters(texts)

    async def remember(state, *, store):
        said = state["messages"][-1].content
        known = await store.asearch(ADA, query=said, limit=1)
        await store.aput(ADA, said, {"text": said})
        return {"messages": [("ai", known[0].key if known else "nothing")]}

    async def talk():
        store = ShoalStore(db, name, index={"embed": embed, "fields": ["text"]})
        graph = StateGraph(MessagesState).add_node(remember).add_edge(START, "remember")
        ask = graph.compile(store=store).ainvoke
        await asyncio.gather(*(ask({"messages": [word]}) for word in WORDS * 8))
        return (await ask({"messages": ["ferries"]}))["messages"][-1].content

    assert asyncio.run(talk()) == "ferry"
