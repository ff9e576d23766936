// The use of the rate limits over time. The server tells only the present, so the history is that of this tab.
import { call } from "./api.js";
import { chart } from "./chart.js";
import { h } from "./dom.js";
import { duration, number, percent } from "./format.js";
import { live } from "./live.js";
import { badge, card, empty, meter, table } from "./widgets.js";

const KEPT_MS = 600_000;
const LINES_MAX = 8;
/** The server lists so many budgets, those that are most used first. */
const LISTED_MAX = 100;
/** A tenant has many users, and each look asks every node. */
const EVERY_MS = { operator: 2000, tenant: 10_000 };

/** @type {{ time: number, uses: Map<string, LimitUse> }[]} */
let samples = [];

/** @param {LimitUse} use */
function nameOf({ of, who, limit }) {
  return `${of} ${who}: ${limit.name}`;
}

/** @param {LimitUse | undefined} use a budget that is not listed is full */
function shareOf(use) {
  return use ? 1 - use.remaining / use.limit.burst : 0;
}

/**
 * @param {string} name
 * @param {LimitUse} use
 */
function row(name, use) {
  const { limit, remaining, reset_after_ms } = use;
  const share = shareOf(use);
  const window = limit.window_s > 0 ? ` in ${duration(limit.window_s * 1000)}` : "";
  return [
    [name, limit.dry_run && badge("plain", "dry run")],
    `${number(limit.quota)} ${limit.unit.replaceAll("_", " ")}${window}`,
    h("span.row", {}, meter(share, share > 0.95 ? "bad" : share > 0.75 ? "warn" : "good"), percent(share)),
    number(remaining),
    reset_after_ms ? duration(reset_after_ms) : "–",
  ];
}

/** @param {boolean} isTenant */
function draw(isTenant) {
  // A budget of an earlier sample may belong to a rule that is gone.
  const now = samples[samples.length - 1].uses;
  if (now.size === 0) {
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
  const budgets = [...now].sort(([a, x], [b, y]) => shareOf(y) - shareOf(x) || a.localeCompare(b));
  const drawn = budgets
    .slice(0, LINES_MAX)
    .map(([name]) => name)
    .sort();
  /** @type {Series[]} */
  const series = drawn.map((name) => ({
    name,
    points: samples.map(({ time, uses }) => [time, shareOf(uses.get(name))]),
  }));
  const rows = budgets.map(([name, use]) => row(name, use));
  return [
    card("Share of each budget in use", null, chart("Use of limits", series, percent, 1)),
    card(
      now.size < LISTED_MAX ? "Budgets" : `The ${LISTED_MAX} most used budgets`,
      null,
      table(["Budget", "Rule", "Used", "#Left", "#Full again in"], rows),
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
    const uses = new Map(list.map((use) => [nameOf(use), use]));
    samples = [...samples.filter((sample) => sample.time > time - KEPT_MS), { time, uses }];
    return time;
  }
  return live({
    signal,
    everyMs: isTenant ? EVERY_MS.tenant : EVERY_MS.operator,
    load,
    draw: () => draw(isTenant),
  });
}
