"""Requests of every route that were valid before a value, a key or the address was made odd. What
comes back is an answer or a refusal that says why, never a failure of the server's own; and a
collection that nobody names stays as it is. SHOAL_TEST_SEED repeats a run, SHOAL_TEST_ROUNDS sets
how many requests of each kind are sent."""

import http.client
import json
import os
import random
import re
import time

import pytest
from every_route import MODEL_REQUESTS
from mutate import mutated, unchanged
from openapi import OpenApi
from schemas import faults, reply_faults
from shoald import ALL_ROLES, QUICK_VECTORS, Shoald, rounds, scaled
from victims import Victims

ROUNDS = int(os.environ.get("SHOAL_TEST_ROUNDS", rounds(2, 5)))
SEED = int(os.environ["SHOAL_TEST_SEED"])
SECONDS_MAX = 30
PLACES = ["", ".", "..", "%00", "%ff", "%2f", "a%2Fb", "-1", "0", "1.5", "18446744073709551616",
          "%F0%9F%A7%BF", "x" * 300, "%22", "a[0]", "*", "{c}"]


@pytest.fixture(scope="module")
def victims(tmp_path_factory):
    data = tmp_path_factory.mktemp("mutated") / "data"
    args = ["--log-level", "error", "--source-roots", data / "snapshots", *QUICK_VECTORS]
    with Shoald(data, roles=ALL_ROLES, args=args) as server:
        yield Victims(server)


@pytest.fixture(scope="module")
def victims_apart(tmp_path_factory):
    """Their shards are on another node: whatever is asked of them is a message."""
    data = tmp_path_factory.mktemp("apart")
    quiet = ["--log-level", "error"]
    with Shoald(data / "gateway", roles="gateway,catalog", args=quiet) as server, \
            Shoald(data / "node", roles="node", join=server.nng, args=quiet):
        yield Victims(server)


def test_every_route_has_its_requests(victims):
    built = {name for name, o in victims.operations.items() if "not_supported" not in o}
    assert len(built) > 70
    # Where there is one process these are refused; test_transfers.py and test_recovery.py ask them.
    of_clusters = {"DELETE /cluster/peer/{p}", "POST /cluster/recover"}
    assert {*victims.requests, *MODEL_REQUESTS} == built - of_clusters


def test_every_operation_of_v1_has_a_schema(victims):
    own = [o for name, o in victims.operations.items() if " /v1/" in name]
    assert len(own) > 30
    assert [o["name"] for o in own if "reply" not in o and "not_supported" not in o] == [
        "get_file", "get_page", "read_upload"]  # Their replies are bytes.


def elsewhere(r, target):
    """The same target with a part of its path or an argument changed."""
    path, _, query = target.partition("?")
    parts = path.split("/")
    if r.random() < 0.5:
        parts[r.randrange(1, len(parts))] = r.choice(PLACES)
    else:
        name = r.choice(["timeout", "wait", "ordering", "consistency", "priority", "trace"])
        query += f"&{name}={r.choice(PLACES)}"
    return "/".join(parts) + "?" + query


def fits(name, target):
    path = re.sub(r"\{\w+\}", "[^/]+", name.split(" ")[1])
    return re.fullmatch(path, target.partition("?")[0])


def ask(victims, name, target, text, form=False, api=None):
    """Status of one request, and what tells how to repeat it and what came back. The reply must fit
    `api`, if that is given."""
    method = name.split(" ")[0]
    target = victims.fill(target.encode()).decode()
    headers = {"Content-Type": "multipart/form-data; boundary=line"} if form else {}
    said = f"{method} {target}\n{(text or b'')[:3000]}\n"
    begin = time.monotonic()
    fields = {}
    try:
        status, answer = victims.server.call(method, target, text and victims.fill(text),
                                             headers=headers, timeout=2 * SECONDS_MAX,
                                             fields=fields)
    except (OSError, http.client.HTTPException) as e:
        raise AssertionError(f"{said}{e!r}\n{victims.server.tail()}") from e
    said += f"{status} {str(answer)[:1000]}"
    assert time.monotonic() - begin < scaled(SECONDS_MAX), said
    lacks_generator = " /v1/model-checks/" in name and status == 503 and "no generator" in said
    assert 200 <= status < 500 or status == 501 or lacks_generator, said
    if status >= 400:
        assert isinstance(answer, dict), said
        told = answer.get("error") or answer["status"]
        if not target.startswith("/api/"):  # Ollama's error is only a text.
            assert told["code"] and (told.get("message") or told.get("error")), said
    # A changed path may name another operation.
    if status == 200 and "reply" in victims.operations[name] and fits(name, target):
        assert not reply_faults(victims.operations[name], answer), said
    assert api is None or not api.reply_faults(name, status, fields, answer), said
    return status, said


def send_all(victims, table, seed):
    """One request of each kind, in an order of its own."""
    r = random.Random(seed)
    for name in r.sample(list(table), len(table)):
        target, *bodies = table[name]
        body = r.choice(bodies)
        text = body if body is None else mutated(r, body).encode("utf-8", "surrogatepass")
        # Hundreds of shards take a while.
        text = text and re.sub(rb'(s?_number":)25[56]', rb"\g<1>5", text)
        if r.random() < (0.8 if body is None else 0.1):
            target = elsewhere(r, target)
        ask(victims, name, target, text, form=isinstance(body, str))


def hold(victims, table):
    print(f"SHOAL_TEST_SEED={SEED} SHOAL_TEST_ROUNDS={ROUNDS}")
    for i in range(ROUNDS):
        victims.renew(sealed=i % 2 == 1)
        send_all(victims, table, f"{SEED} {i}")
        assert victims.state() == victims.control, f"round {i}"


def check_valid(victims, table):
    """Otherwise their changed forms would not get far."""
    victims.renew()
    api = OpenApi(victims.server)
    refused = []
    for name, (target, *bodies) in table.items():
        for body in bodies:
            text = body if body is None else unchanged(body).encode()
            if body is not None and " /v1/" in name and not isinstance(body, str):
                assert not faults(victims.operations[name]["request"], json.loads(text)), name
            if isinstance(body, dict) and name != "PUT /quotas":  # That one has an unknown key.
                assert not api.request_faults(name, body), name
            status, said = ask(victims, name, target, text, isinstance(body, str), api)
            # This server has no second language model; test_rollouts.py has them.
            if name.startswith("POST /v1/rollouts") and status == 404:
                continue
            # It has no issuer; test_oidc.py has one.
            if " /.well-known/" in name and status == 404:
                continue
            # It has no model of the example's name; test_model_check.py has some.
            if " /v1/model-checks/" in name and status in (404, 503):
                continue
            # It has no master key; test_encryption.py has one.
            if name.endswith("/rotate-key") and status == 400:
                continue
            # It has no roots, and the victim has tenants; test_publications.py publishes.
            if (" /v1/publications/" in name and status in (403, 404)) or (
                    name.endswith("/publish") and status == 400):
                continue
            # This server names no store to sleep in; test_sleep.py has one.
            if status >= 300 and (name, status) != ("POST /v1/collections/{c}/sleep", 400):
                refused.append(said)
    assert not refused, "\n".join(refused)


def test_the_requests_are_valid_before_they_are_changed(victims):
    check_valid(victims, victims.requests)


def test_odd_requests_are_answered_and_harm_nobody(victims):
    hold(victims, victims.requests)


def test_odd_requests_about_another_node_are_answered(victims_apart):
    hold(victims_apart, victims_apart.requests)


def test_odd_requests_to_models_are_answered_and_harm_nobody(victims):
    victims.places[b"$MODEL"] = victims.server.wait_models()["embedder"].encode()
    victims.server.ok("PUT", "/v1/collections/docs", {})
    check_valid(victims, MODEL_REQUESTS)
    hold(victims, MODEL_REQUESTS)
