// The use of the rate limits over time. The server tells only the present, so the history is that of this tab.
import { call } from "./api.js";
import { chart } from "./chart.js";
import { h } from "./dom.js";
import { bytes, duration, number, percent } from "./format.js";
import { tableCard } from "./lists.js";
import { live } from "./live.js";
import { badge, card, empty, meter } from "./widgets.js";

const KEPT_MS = 600_000;
const LINES_MAX = 8;
/** The server lists so many budgets, those that are most used first. */
const LISTED_MAX = 1000;
/** A tenant has many users, and each look asks every node. */
const EVERY_MS = { operator: 2000, tenant: 10_000 };

/** @type {{ time: number, shares: Map<string, number> }[]} */
let samples = [];

/** @param {LimitUse} use */
function nameOf({ of, who, limit }) {
  return `${of} ${who}: ${limit.name}`;
}

/** @param {LimitUse} use */
function shareOf(use) {
  return 1 - use.remaining / use.limit.burst;
}

/**
 * @param {number} n
 * @param {string} unit
 */
function amount(n, unit) {
  return unit.includes("bytes") ? bytes(n) : number(unit === "money" ? n / 1e6 : n);
}

/** @param {[string, LimitUse]} budget */
function row([name, use]) {
  const { limit, remaining, reset_after_ms } = use;
  const share = shareOf(use);
  const window = limit.window_s > 0 ? ` in ${duration(limit.window_s * 1000)}` : "";
  return [
    [name, limit.dry_run && badge("plain", "dry run")],
    `${amount(limit.quota, limit.unit)} ${limit.unit.replace(/_?bytes_?/, "").replaceAll("_", " ")}${window}`,
    h("span.row", {}, meter(share, share > 0.95 ? "bad" : share > 0.75 ? "warn" : "good"), percent(share)),
    amount(remaining, limit.unit),
    limit.window_s > 0 && reset_after_ms ? duration(reset_after_ms) : "–",
  ];
}

/**
 * @param {LimitUse[]} uses
 * @param {boolean} isTenant
 * @param {(title: string, budgets: [string, LimitUse][]) => Child} budgetsCard
 */
function draw(uses, isTenant, budgetsCard) {
  if (uses.length === 0) {
    const how = !isTenant && [
      " Give a tenant limits, or start the server with ",
      h("code", {}, "--limits"),
      ".",
    ];
    return empty("operate", "No limit is in use", [
      "A budget appears here as soon as a request uses it.",
      how,
    ]);
  }
  const budgets = uses
    .map((use) => /** @type {[string, LimitUse]} */ ([nameOf(use), use]))
    .sort(([a, x], [b, y]) => shareOf(y) - shareOf(x) || a.localeCompare(b));
  const drawn = budgets
    .slice(0, LINES_MAX)
    .map(([name]) => name)
    .sort();
  /** @type {Series[]} */
  const series = drawn.map((name) => ({
    name,
    points: samples.map(({ time, shares }) => [time, shares.get(name) ?? 0]), // A full budget is not listed.
  }));
  return [
    card("Share of each budget in use", null, chart("Use of limits", series, percent, 1)),
    budgetsCard(
      uses.length < LISTED_MAX ? "Budgets" : `The ${number(LISTED_MAX)} most used budgets`,
      budgets,
    ),
    h("small", {}, "The chart fills while this tab is open."),
  ];
}

/** @param {View} view */
export function limitsTab({ caller, signal }) {
  const isTenant = caller.role === "tenant";
  async function load() {
    /** @type {LimitUse[]} */
    const list = await call("GET", isTenant ? "/v1/caller/limits" : `/v1/limits?limit=${LISTED_MAX}`, {
      signal,
    });
    const time = Date.now();
    const shares = new Map(list.map((use) => [nameOf(use), shareOf(use)]));
    samples = [...samples.filter((sample) => sample.time > time - KEPT_MS), { time, shares }];
    return { time, list };
  }
  const budgetsCard = tableCard({
    noun: "budget",
    columns: ["Budget", "Rule", "Used", "#Left", "#Full again in"],
    textOf: ([name]) => name,
    row,
  });
  return live({
    signal,
    everyMs: isTenant ? EVERY_MS.tenant : EVERY_MS.operator,
    load,
    draw: ({ list }) => draw(list, isTenant, budgetsCard),
  });
}
