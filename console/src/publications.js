// Publications: where collections were published, and those of others that this server serves.

import { call, path, wholeReply } from "./api.js";
import { dialog } from "./dialog.js";
import { h, icon } from "./dom.js";
import { byName, bytes, count, date, number } from "./format.js";
import { tableCard } from "./lists.js";
import { live, lookAgain } from "./live.js";
import { link } from "./route.js";
import { badge, button, field, iconButton, notice, remark, select, toast } from "./widgets.js";

/**
 * @typedef {{ address: string, published_at?: string, points?: number, encrypted?: boolean }} Publication
 * @typedef {Publication & { collection: string, bytes?: number, write_mark?: string, change?: string, isGone: boolean }} Published
 * @typedef {Publication & { name: string, checked_at?: string, problem?: string }} Attached
 */

const ROOTS = "It must lie within the server's --publication-roots.";

/**
 * Returns whether the collection can be published only by force. If so, the operator has agreed to that.
 * @param {string} target
 * @param {object} body
 */
async function agreeToForce(target, body) {
  /** @type {{ warning?: string }} */
  const { warning } = await wholeReply("POST", target, { body: { ...body, force: true, dry_run: true } });
  if (!warning) return false;
  const agrees = await dialog(
    { title: "Publish it all the same?", verb: "Publish all the same", danger: true, action() {} },
    h("p", {}, "The server publishes this collection only if you accept the following:"),
    warning.split("; ").map((concern) => notice("warn", concern)),
  );
  if (!agrees) throw new Error("Nothing was published.");
  return true;
}

/**
 * @param {string[]} collections to choose from
 * @param {{ collection?: string, address?: string, encrypted?: boolean }} earlier
 */
async function publish(collections, { collection = "", address, encrypted }) {
  const names = collections.map((name) => /** @type {[string, string]} */ ([name, name]));
  const what = select([["", "Choose one"], ...names], collection, { required: true });
  const place = h("input", { required: true, value: address, placeholder: "/srv/www/handbook" });
  const encrypt = h("input", { type: "checkbox", checked: encrypted });
  async function action() {
    const body = { address: place.value.trim(), encrypt: encrypt.checked };
    const target = path`/v1/collections/${what.value}/publish`;
    const force = await agreeToForce(target, body);
    const { result, warning } = await wholeReply("POST", target, { body: { ...body, force } });
    const done = `Published ${count(result.points, "point")}, and sent ${bytes(result.sent_bytes)}.`;
    toast("good", done);
    if (warning) toast("bad", warning);
  }
  await dialog(
    { title: "Publish a collection", verb: "Publish", action },
    field("Collection to publish", what),
    field("Address", place, `A directory on the server's machine, or s3://BUCKET/PREFIX. ${ROOTS}`),
    h("label.check", {}, encrypt, "Encrypt it with the server's key for publications"),
    h(
      "p",
      {},
      "A publication at this address is replaced. Unless it is encrypted, whoever can read the place can read all its texts and files.",
    ),
  );
  lookAgain();
}

/** @param {Published} published */
async function withdraw({ address }) {
  const action = () => call("POST", "/v1/publications/withdraw", { body: { address } });
  await dialog(
    { title: "Withdraw this publication?", verb: "Withdraw", danger: true, action },
    h("p", {}, "It is removed from ", h("code", {}, address), ", and its readers lose it at once."),
    h("p", {}, "The collection stays, and so do any copies that readers have made."),
  );
  lookAgain();
}

/** @param {Attached[]} attached */
async function attach(attached) {
  const name = h("input", { required: true, autocapitalize: "none" });
  const place = h("input", { required: true, placeholder: "https://example.org/handbook" });
  function action() {
    const wanted = name.value.trim();
    if (attached.some((other) => other.name === wanted)) {
      throw new Error("A publication is attached under this name. Detach it first.");
    }
    return call("PUT", path`/v1/publications/${wanted}`, { body: { address: place.value.trim() } });
  }
  await dialog(
    { title: "Attach a publication", verb: "Attach", action },
    field("Name", name, "It is served as a read-only collection of this name."),
    field("Address", place, `A directory, a bucket or a URL. ${ROOTS}`),
  );
  lookAgain();
}

/** @param {Attached} attached */
async function detach({ name }) {
  const action = () => call("DELETE", path`/v1/publications/${name}`);
  await dialog(
    { title: `Detach ${name}?`, verb: "Detach", danger: true, action },
    h("p", {}, "Requests to this collection fail from now on. The publication itself stays where it is."),
  );
  lookAgain();
}

/**
 * @param {Child} name
 * @param {Publication} publication
 */
function nameCell(name, { address, encrypted }) {
  return [name, encrypted && badge("plain", "encrypted"), h("code.line", {}, address)];
}

/**
 * A publication is a copy, so its row says how the collection is known to differ from it.
 * @param {Published} published
 * @param {Status["collections"][number]} [now]
 */
function changeSince({ published_at, points = 0, write_mark }, now) {
  if (!now) return "The collection was deleted, but this copy can still be read.";
  if (!published_at || !(now.write_mark || now.asleep)) return undefined;
  if (now.points !== points) return `The collection now has ${count(now.points, "point")}.`;
  if (now.asleep) return "The collection sleeps, so it is not known whether it has changed since.";
  return now.write_mark === write_mark ? undefined : "The collection may have changed since.";
}

/** @param {Published} published */
function publishedCells(published) {
  const { collection, published_at, points = 0, change } = published;
  return [
    [...nameCell(h("strong", {}, collection), published), remark(change)],
    date(published_at) || badge("warn", "not finished"),
    published_at && number(points),
    published_at && bytes(published.bytes ?? 0),
  ];
}

/** @param {Attached} attached */
function attachedCells(attached) {
  const { name, problem, checked_at, published_at, points = 0 } = attached;
  const state = problem
    ? [badge("bad", "Failing"), remark(problem)]
    : badge(checked_at ? "good" : "plain", checked_at ? "Served" : "Not read yet");
  return [
    nameCell(h("a", { href: link({ collection: name, screen: "search" }) }, name), attached),
    state,
    date(published_at),
    date(checked_at),
    published_at && number(points),
  ];
}

/** @param {AbortSignal} signal */
async function load(signal) {
  /** @type {[{ published: Published[], attached: Attached[] }, Status]} */
  const [{ published, attached }, { collections }] = await Promise.all([
    wholeReply("GET", "/v1/publications", { signal }).then(({ result }) => result),
    wholeReply("GET", "/v1/status", { signal }).then(({ result }) => result),
  ]);
  const stored = new Map(collections.map((collection) => [collection.name, collection]));
  for (const each of published) {
    const now = stored.get(each.collection);
    each.isGone = !now;
    each.change = changeSince(each, now);
  }
  return {
    published: published.sort((a, b) => byName(a.collection, b.collection) || byName(a.address, b.address)),
    attached: attached.sort((a, b) => byName(a.name, b.name)),
    collections: [...stored.keys()].sort(byName),
  };
}

/** @param {View} view */
export function publicationsTab({ caller, params, signal }) {
  const mayChange = caller.role === "operator";
  /** @type {Awaited<ReturnType<typeof load>>} */
  let shown;
  const publishChosen = () => publish(shown.collections, { collection: params.get("collection") ?? "" });
  const publishedCard = tableCard({
    noun: "publication",
    columns: ["Collection", "Published", "#Points", "#Size", ""],
    textOf: (/** @type {Published} */ { collection, address }) => `${collection} ${address}`,
    row: (each) => [
      ...publishedCells(each),
      mayChange && [
        !each.isGone &&
          button("Publish again", () => publish(shown.collections, each), {
            "aria-label": `Publish again to ${each.address}`,
          }),
        iconButton("trash", `Withdraw ${each.address}`, () => withdraw(each)),
      ],
    ],
    actions: mayChange && button([icon("upload"), "Publish"], publishChosen),
    none: h(
      "p.hint",
      {},
      "Nothing is published. A publication is a read-only copy of a collection in a directory or a bucket, which others search without a server.",
    ),
  });
  const attachedCard = tableCard({
    noun: "served publication",
    columns: ["Collection", "State", "Published", "Last checked", "#Points", ""],
    textOf: (/** @type {Attached} */ { name, address }) => `${name} ${address}`,
    row: (each) => [
      ...attachedCells(each),
      mayChange && button("Detach", () => detach(each), { "aria-label": `Detach ${each.name}` }),
    ],
    actions: mayChange && button([icon("plus"), "Attach"], () => attach(shown.attached)),
    none: h(
      "p.hint",
      {},
      "Nothing is attached. An attached publication is served as a read-only collection.",
    ),
  });
  /** @param {typeof shown} data */
  function draw(data) {
    shown = data;
    return [publishedCard("Published from here", data.published), attachedCard("Attached", data.attached)];
  }
  return live({ signal, load: () => load(signal), draw });
}
