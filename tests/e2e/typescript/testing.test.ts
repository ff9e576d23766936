// The temporary database.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { Denied, Shoal, Unavailable } from "shoal";
import { openTemporary } from "shoal/testing";
import { failure } from "./support.ts";

process.env.TMPDIR = mkdtempSync(`${process.cwd()}/tmp`);
const leftOver = () => readdirSync(process.env.TMPDIR ?? "");

test("a temporary database is empty, has a key, and is gone when it is closed", async () => {
  process.env.SHOALD_BODY_MAX = "meant for another server";
  const db = await openTemporary({ embedder: false });
  assert.deepEqual(await db.collections(), []);
  await db.collection("notes").add({ id: "a", text: "A boat." });
  await failure(new Shoal(db.url).collections(), Denied);
  assert.equal(leftOver().length, 1);
  await db.close();
  await db.close();
  assert.deepEqual(leftOver(), []);
  assert.match((await failure(db.collections(), Unavailable)).message, /^no reply from http/);
});

test("a client goes on after its server has been replaced by an empty one", async () => {
  await using first = await openTemporary();
  await using second = await openTemporary();
  let server = first;
  const statuses: number[] = [];
  const notes = new Shoal(first.url, {
    embedder: false,
    async fetch(url, init) {
      const headers = { ...init.headers, "api-key": server.apiKey };
      const response = await fetch(url.replace(first.url, server.url), { ...init, headers });
      statuses.push(response.status);
      return response;
    },
  }).collection("notes");
  await notes.add({ id: "a", text: "A boat." });
  server = second;
  await notes.add({ id: "b", text: "A bee." });
  assert.equal(await notes.count(), 1);
  assert.deepEqual(statuses, [200, 409, 200, 200]);
});

test("a program that does not close it ends, and takes the server along", async () => {
  const program = `const db = await (await import("shoal/testing")).openTemporary();
    console.log(db.url);`;
  const url = execFileSync(process.execPath, ["-e", program], { encoding: "utf8" }).trim();
  assert.deepEqual(leftOver(), []);
  await failure(new Shoal(url).collections(), Unavailable);
});

test("a server that does not start says why", async () => {
  await assert.rejects(openTemporary({ program: "./no-shoald" }), /ENOENT.*give its path/);
  await assert.rejects(openTemporary({ args: ["--no-such-option"] }), /no-such-option/);
  assert.deepEqual(leftOver(), []);
});
