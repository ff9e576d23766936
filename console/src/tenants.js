// Tenants and their keys: for the operator all of them, and for a tenant what its own key may do.

import { call, path, wholeReply } from "./api.js";
import { dialog } from "./dialog.js";
import { fill, h, icon } from "./dom.js";
import { byName, count, date } from "./format.js";
import { searchableList } from "./lists.js";
import { live, lookAgain } from "./live.js";
import {
  badge,
  button,
  card,
  copyButton,
  empty,
  field,
  iconButton,
  select,
  table,
  toast,
} from "./widgets.js";

const RULES = "search=requests:100/s; plan=tokens:1000000/month";
const DAY_S = 86_400;
const TENANTS_PER_REQUEST = 1000;

/**
 * @param {Tenant} [tenant] a new one by default
 * @returns {Promise<string | false>} its name, if it was saved
 */
async function editTenant(tenant) {
  const name = h("input", { required: true, value: tenant?.name, autocapitalize: "none" });
  const limits = h("input", { value: tenant?.limits, placeholder: RULES });
  const weight = h("input", { type: "number", required: true, min: 1, max: 100, value: tenant?.weight ?? 1 });
  const parent = h("input", { value: tenant?.parent ?? "", autocapitalize: "none" });
  const inherits = h("input", { type: "checkbox" });
  function action() {
    const inherit = inherits.checked || undefined;
    const given = { limits: limits.value, weight: weight.valueAsNumber, parent: parent.value.trim() };
    const target = path`/v1/tenants/${tenant?.name ?? name.value.trim()}`;
    if (!tenant) return call("PUT", target, { body: { ...given, inherit } });
    // Only changes are sent, so those that somebody else has made meanwhile stay.
    const before = new Map(Object.entries(tenant));
    const changes = Object.entries(given).filter(([key, value]) => value !== (before.get(key) ?? ""));
    return changes.length > 0 && call("PATCH", target, { body: Object.fromEntries(changes) });
  }
  const isDone = await dialog(
    { title: tenant ? `Change ${tenant.name}` : "New tenant", verb: tenant ? "Save" : "Create", action },
    !tenant && field("Name", name),
    field("Limits", limits, "Without rules of its own it gets those of the server."),
    field("Weight", weight, "How many of its requests start per round while the server is busy."),
    field("Parent", parent, "Optional: a tenant whose limits its children share."),
    !tenant &&
      h(
        "label.check",
        {},
        inherits,
        "If this tenant existed before and was deleted, take over its points, quotas and costs.",
      ),
  );
  lookAgain();
  return isDone && name.value.trim();
}

/**
 * Sends a request that makes a key, and shows the key.
 * @param {string} target
 * @param {object} body
 */
async function issueKey(target, body) {
  /** @type {{ key: string }} */
  const { key } = await call("POST", target, { body });
  dialog(
    { title: "Copy the key now", verb: "Done" },
    h("p", {}, "The server keeps only its hash, so it is shown this once."),
    h(
      "div.secret",
      {},
      h("code", {}, key),
      copyButton("Copy the key", () => key),
    ),
  ).then(lookAgain);
}

/** @param {Tenant} tenant */
function createKey({ name }) {
  const access = select(
    [
      ["read", "Read"],
      ["write", "Read and write"],
      ["manage", "Also manage collections"],
    ],
    "write",
  );
  const collections = h("input", { placeholder: "notes, team-*", autocapitalize: "none" });
  const allPoints = h("input", { type: "checkbox" });
  const days = h("input", { type: "number", min: 1, placeholder: "never" });
  const limits = h("input", { placeholder: RULES });
  const action = () =>
    issueKey(path`/v1/tenants/${name}/keys`, {
      access: access.value,
      collections: collections.value
        .split(",")
        .map((pattern) => pattern.trim())
        .filter(Boolean),
      all_points: allPoints.checked,
      limits: limits.value,
      expires_in_s: days.value ? days.valueAsNumber * DAY_S : undefined,
    });
  return dialog(
    { title: `New key for ${name}`, verb: "Create", action },
    field("Access", access),
    field("Collections", collections, "Names or patterns, separated by commas. None means all."),
    h("label.check", {}, allPoints, "It also reaches the points of other tenants. Managing needs this."),
    field("Expires after days", days),
    field("Limits", limits, "Optional. The tenant's limits apply as well."),
  );
}

/** @param {string} name */
async function deleteTenant(name) {
  const withData = h("input", { type: "checkbox" });
  const target = path`/v1/tenants/${name}`;
  async function action() {
    if (!withData.checked) return call("DELETE", target);
    const { result, warning } = await wholeReply("POST", `${target}/erase`);
    toast(warning ? "bad" : "good", [`Deleted ${count(result.points, "point")}.`, warning].join(" "));
  }
  await dialog(
    { title: `Delete ${name}?`, verb: "Delete", danger: true, action },
    h("p", {}, "Its keys stop working at once."),
    h("label.check", {}, withData, "Also delete its documents and points in all collections."),
  );
  lookAgain();
}

/**
 * @param {string} tenant
 * @param {Key} key
 * @param {boolean} mayChange
 */
function keyRow(tenant, { id, access, collections, all_points, limits, expires }, mayChange) {
  const target = path`/v1/tenants/${tenant}/keys/${id}`;
  const rotate = () =>
    dialog(
      { title: `Rotate ${tenant}/${id}?`, verb: "Rotate", action: () => issueKey(`${target}/rotate`, {}) },
      h("p", {}, "You get a new key with the same rights. The old one works for seven more days."),
    );
  async function revoke() {
    const action = () => call("DELETE", target);
    const text = h("p", {}, "The key stops working at once.");
    await dialog({ title: `Revoke ${tenant}/${id}?`, verb: "Revoke", danger: true, action }, text);
    lookAgain();
  }
  return [
    h("code", {}, id),
    [access, all_points && badge("warn", "all points")],
    collections.join(", ") || "all",
    limits,
    date(expires) || "never",
    mayChange && [
      button("Rotate", rotate, { "aria-label": `Rotate ${id}` }),
      iconButton("trash", `Revoke ${id}`, revoke),
    ],
  ];
}

/**
 * @param {Tenant} tenant
 * @param {boolean} mayChange
 */
function tenantView(tenant, mayChange) {
  const { name, parent, limits, weight, keys } = tenant;
  return card(
    name,
    mayChange && [
      button([icon("key"), "New key"], () => createKey(tenant), { "aria-label": `New key for ${name}` }),
      button("Change", () => editTenant(tenant), { "aria-label": `Change ${name}` }),
      iconButton("trash", `Delete ${name}`, () => deleteTenant(name)),
    ],
    h(
      "small",
      {},
      limits ? h("code", {}, limits) : "The server's limits",
      ` · weight ${weight}`,
      parent && ` · under ${parent}`,
    ),
    keys.length > 0
      ? table(
          ["Key", "Access", "Collections", "Limits", "Expires", ""],
          keys.map((key) => keyRow(name, key, mayChange)),
        )
      : h("p.hint", {}, "It has no key yet."),
  );
}

/** @param {AbortSignal} signal */
async function loadTenants(signal) {
  /** @type {Tenant[]} */
  const all = [];
  /** @type {string | null} */
  let offset = "";
  while (offset !== null) {
    const query = new URLSearchParams({ limit: String(TENANTS_PER_REQUEST), ...(offset && { offset }) });
    /** @type {{ tenants: Tenant[], next_offset: string | null }} */
    const page = await call("GET", `/v1/tenants?${query}`, { signal });
    all.push(...page.tenants);
    offset = page.next_offset;
  }
  return all.sort((a, b) => byName(a.name, b.name));
}

/** @param {View} view */
export async function tenantsTab({ caller, signal }) {
  const mayChange = caller.role === "operator";
  const list = searchableList({
    noun: "tenant",
    textOf: (/** @type {Tenant} */ { name, parent, keys }) =>
      [name, parent, ...keys.map(({ id }) => id)].join(" "),
    draw: (tenants) => tenants.map((tenant) => tenantView(tenant, mayChange)),
  });
  async function create() {
    const made = await editTenant();
    if (!made) return;
    await element.update();
    list.reveal(({ name }) => name === made);
    [...list.rows.querySelectorAll("h2")]
      .find((title) => title.textContent === made)
      ?.scrollIntoView({ block: "center" });
  }
  const add = mayChange && button([icon("plus"), "New tenant"], create, { class: "primary" });
  const total = h("h2");
  const tools = h("div.row");
  const header = h("div.heading", {}, total, tools);
  /** @param {Tenant[]} tenants */
  function draw(tenants) {
    if (tenants.length === 0) {
      const text = "A tenant is a customer or team with keys, limits and documents of its own.";
      return empty("key", "No tenants yet", text, add);
    }
    list.show(tenants);
    fill(total, count(tenants.length, "tenant"));
    fill(tools, list.input, add);
    return [header, list.rows];
  }
  const element = await live({ signal, load: () => loadTenants(signal), draw });
  return element;
}

/** @param {View} view */
export function ownKeyTab({ signal }) {
  /** @param {Caller} caller */
  function draw({ name, grants }) {
    const rows = grants.map(({ collections, access, all_points }) => [
      collections === "*" ? "all" : collections,
      access,
      all_points ? "all" : "only your own",
    ]);
    return card(name, null, table(["Collections", "Access", "Documents and points"], rows));
  }
  return live({ signal, load: () => call("GET", "/v1/caller", { signal }), draw });
}
