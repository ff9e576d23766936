// Keys, users, errors, sessions and the wait for a model.

import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { Denied, InvalidRequest, RateLimited, Shoal, ShoalError, Unavailable } from "shoal";
import { apiKey, connect, failure, idsOf, url, watched } from "./support.ts";

const db = connect();
await db.collection("one").add({ id: "a", text: "A boat." });

test("a wrong key or address is refused, and no key is shown", async () => {
  for (const other of [new Shoal(url), connect({ apiKey: "wrong" })]) {
    assert.equal((await failure(other.collection("one").count(), Denied)).code, "unauthenticated");
    await failure(other.call("GET", "/v1/status"), Denied);
  }
  assert.throws(() => new Shoal("localhost:6333"), InvalidRequest);
  assert.throws(() => connect({ apiKey: `${apiKey}\n` }), InvalidRequest);
  assert.doesNotMatch(inspect([db, db.collection("one")], true, 9), new RegExp(apiKey));
  assert.equal(await new Shoal(new URL(url), { apiKey }).collection("one").count(), 1);
});

test("a backend acts for tenants and users", async () => {
  const as = (tenant: string, user?: string, groups?: string[]) =>
    db.actingFor({ tenant, user, groups }).collection("shared");
  const odd = "auth0|ada&tenant=bob:+ü";
  await as(odd).add({ id: "locker", text: "Number 12" });
  await as("bob", "bob", ["hr"]).add([
    { id: "locker", text: "Number 7" },
    { id: "pay", text: "Salaries", readers: ["group:hr"] },
  ]);
  assert.equal((await as(odd).get("locker"))?.text, "Number 12");
  assert.deepEqual(await idsOf(as("bob", "eve")), ["locker"]);
  assert.deepEqual(await idsOf(as("bob", "eve", ["sales", "hr"])), ["locker", "pay"]);
  const narrowed = db.actingFor({ tenant: "bob" }).actingFor({ user: "eve" });
  assert.equal((await narrowed.collection("shared").get("locker"))?.text, "Number 7");
  await failure(narrowed.drop("shared"), Denied);

  assert.deepEqual(await idsOf(db.actingFor({}).collection("shared")), []);
  const lost = [{ tenant: undefined }, { tenant: undefined, user: "bob" }, { tenantId: "bob" }];
  for (const caller of [...lost, "bob", ["bob"], undefined, Promise.resolve({ tenant: "bob" })]) {
    assert.throws(() => db.actingFor(caller as never), InvalidRequest);
  }
  assert.throws(() => db.actingFor({ groups: "hr" as never }), InvalidRequest);
  assert.throws(() => db.actingFor({ tenant: "" }), InvalidRequest);
  assert.throws(() => db.actingFor({ tenant: null as never }), InvalidRequest);
});

test("a rate limit says when to come again", async () => {
  await db.call("PUT", "/v1/tenants/slow", { limits: "api=requests:1/h" });
  const one = db.actingFor({ tenant: "slow" }).collection("one");
  await one.count();
  const error = await failure(one.count(), RateLimited);
  assert.ok(error instanceof Unavailable && Number(error.retryAfter) > 60, inspect(error));
});

test("what a proxy answers is an error of the same classes", async () => {
  const counted = (response: Response) =>
    watched({}, () => response)[0]
      .collection("one")
      .count();
  const busy = new Response("<h1>Busy</h1>", { status: 503, headers: { "Retry-After": "5" } });
  const error = await failure(counted(busy), Unavailable);
  assert.deepEqual([error.message, error.retryAfter], ["HTTP 503: <h1>Busy</h1>", 5]);
  await failure(counted(new Response("<h1>Sign in</h1>")), ShoalError);
});

test("a warning of the server is passed on", async () => {
  const warnings: string[] = [];
  const db = connect({ onWarning: (message) => warnings.push(message) });
  await db.call("POST", "/collections/one/points/count", { exactly: true });
  assert.deepEqual(warnings, ["exactly had no effect"]);
});

test("a call waits while a model is fetched, until its signal ends it", async () => {
  const refusal = (cause: string, retry_after_s: number) =>
    Response.json(
      { status: { code: "unavailable", error: "fetching", cause, retry_after_s } },
      { status: 503 },
    );
  const reports: string[] = [];
  const [patient] = watched({ onWait: (report) => reports.push(report) }, (send, sent) =>
    sent.length < 3 ? refusal("model_downloading", 0) : send(),
  );
  assert.equal((await patient.collection("one").search("boat")).passages.length, 1);
  assert.deepEqual(reports, ["fetching", "fetching"]);

  const stop = new AbortController();
  const onWait = () => setImmediate(() => stop.abort());
  const [waiting, sent] = watched({ onWait }, () => refusal("model_downloading", 3600));
  const search = waiting.collection("one").search("boat", { signal: stop.signal });
  await assert.rejects(search, { name: "AbortError" });
  assert.equal(sent.length, 1);

  const [failing] = watched({}, () => refusal("model_missing", 0));
  await failure(failing.collection("one").search("boat"), Unavailable);
});

test("a read carries the session of every write before it", async () => {
  const given: string[] = [];
  const [db, sent] = watched({}, async (send) => {
    const response = await send();
    given.push(response.headers.get("Shoal-Session") ?? "");
    return response;
  });
  const notes = db.collection("one");
  const write = (n: number) => notes.add({ id: `s${n}`, text: "Written" });
  const read = async () => {
    await db.actingFor({ user: "ada" }).collection("one").count();
    const { headers, url } = sent.at(-1) ?? assert.fail();
    return [headers.get("Shoal-Session")?.split(",").sort(), url.searchParams.get("consistency")];
  };
  await write(0);
  await Promise.all([write(1), write(2)]);
  assert.deepEqual(await read(), [[...new Set(given.slice(1, 3))].sort(), null]);
  await write(3);
  const last = given.at(-1);
  assert.deepEqual(await read(), [[last], null]);
});

test("tokens that do not fit a header give way to a consistent read", async () => {
  const [db, sent] = watched({}, (_, sent) => {
    const headers = { "Shoal-Session": `${sent.length}`.repeat(1500) };
    return Response.json({ result: { deleted: 0, count: 0 } }, { headers });
  });
  const notes = db.collection("one");
  await Promise.all(["a", "b", "c"].map((id) => notes.delete(id)));
  await notes.count();
  assert.equal(sent[3]?.headers.get("Shoal-Session")?.length, 3001);
  assert.equal(sent[3]?.url.searchParams.get("consistency"), "all");
});
