// How the server is doing now: its requests, their latency, and the health and recall of each collection.
import { call } from "./api.js";
import { chart } from "./chart.js";
import { h } from "./dom.js";
import { byName, count, duration, number, percent } from "./format.js";
import { tableCard } from "./lists.js";
import { live } from "./live.js";
import { histogram, loadMetrics, observations, quantile, since, total } from "./metrics.js";
import { problemNotice } from "./problems.js";
import { link } from "./route.js";
import { cacheCard } from "./stores.js";
import { badge, card, meter, remark, table } from "./widgets.js";

/** @import { Histogram } from "./metrics.js" */

const EVERY_MS = 2000;
const KEPT_MS = 600_000;

/** The kinds of requests, by their methods and routes. */
const KINDS = {
  "Vector searches": /^POST .*\/points\/(query|search|recommend|discover)/,
  "Text searches": /^POST \/v1\/collections\/\{c\}\/search$/,
  "Questions and chats": /\/(ask|completions|responses|chat|generate)$/,
  Writes: /^PUT .*\/(points|documents|files)\b|^POST .*\/(points|documents)\/(delete|payload|batch|vectors)/,
};

/** @type {{ time: number, latencies: Histogram[] }[]} */
let samples = [];

/** @param {AbortSignal} signal */
async function load(signal) {
  const [status, metrics] = await Promise.all([
    /** @type {Promise<Status>} */ (call("GET", "/v1/status", { signal })),
    loadMetrics(signal),
  ]);
  const latencies = Object.values(KINDS).map((kind) =>
    histogram(metrics, "shoal_rest_request_seconds", ({ method, route }) => kind.test(`${method} ${route}`)),
  );
  const time = Date.now();
  samples = [...samples.filter((sample) => sample.time > time - KEPT_MS), { time, latencies }];
  return { status, metrics, time, latencies };
}

/**
 * @param {(seen: Histogram, seconds: number) => number | null} measure the value of a kind between two samples
 * @returns {Series[]}
 */
function overTime(measure) {
  return Object.keys(KINDS).map((name, kind) => ({
    name,
    points: samples.slice(1).map(({ time, latencies }, i) => {
      const before = samples[i];
      return [time, measure(since(before.latencies[kind], latencies[kind]), (time - before.time) / 1000)];
    }),
  }));
}

/** @param {number | null} seconds */
function latency(seconds) {
  return seconds === null ? "–" : duration(seconds * 1000);
}

/**
 * @param {string} label
 * @param {Child} value
 * @param {Child} note
 */
function figure(label, value, note) {
  return h("div.card.figure", {}, h("small", {}, label), h("strong", {}, value), h("small", {}, note));
}

/**
 * @param {Metric[]} metrics
 * @param {string} [collection] all by default
 */
function recallOf(metrics, collection) {
  /** @param {Record<string, string>} labels */
  const fits = (labels) => collection === undefined || labels.collection === collection;
  const sampled = total(metrics, "shoal_recall_neighbours_sampled_total", fits);
  return { sampled, share: total(metrics, "shoal_recall_neighbours_found_total", fits) / sampled };
}

/**
 * @param {Status["collections"][number]} collection
 * @param {Metric[]} metrics
 * @param {Status["problems"]} problems
 */
function collectionRow(
  { name, status, points, asleep, trouble, shards_asked, shards_answered, shards_short_of_copies },
  metrics,
  problems,
) {
  /** @type {Record<typeof status, [Tone, string]>} */
  const states = {
    green: asleep ? ["plain", "Asleep"] : ["good", "Ready"],
    yellow: ["warn", problems.some(({ collection }) => collection === name) ? "Degraded" : "Indexing"],
    grey: ["plain", "Waits for indexing"],
    red: ["bad", "Failing"],
  };
  const { sampled, share } = recallOf(metrics, name);
  const factors = metrics
    .filter((metric) => metric.name === "shoal_recall_effort_factor" && metric.labels.collection === name)
    .map((metric) => metric.value);
  return [
    h("a", { href: link({ collection: name, screen: "search" }) }, name),
    [
      badge(...states[status]),
      shards_short_of_copies > 0 &&
        badge("warn", `${count(shards_short_of_copies, "shard")} under-replicated`),
      remark(trouble),
    ],
    number(points),
    asleep ? "–" : `${shards_answered} of ${shards_asked}`,
    sampled > 0
      ? h(
          "span.row",
          {},
          meter(share, share < 0.9 ? "warn" : "good"),
          percent(share, 1),
          factors.some((factor) => factor !== 1) &&
            h("small", {}, `effort × ${number(Math.max(...factors))}`),
        )
      : h("small", {}, "No search by an index yet"),
  ];
}

/** @typedef {Awaited<ReturnType<typeof load>>} Look */

/**
 * @param {Look} look
 * @param {Child} collections their card
 */
function draw({ status, metrics, latencies }, collections) {
  const up = status.nodes.filter(({ state }) => state !== "away" && state !== "lost").length;
  const points = status.collections.reduce((sum, collection) => sum + collection.points, 0);
  const recall = recallOf(metrics);
  const failed = total(metrics, "shoal_rest_requests_total", (labels) => labels.status?.startsWith("5"));
  const rows = Object.keys(KINDS).map((name, i) => [
    name,
    number(observations(latencies[i])),
    ...[0.5, 0.95, 0.99].map((share) => latency(quantile(latencies[i], share))),
  ]);
  return [
    ...status.problems.map(problemNotice),
    h(
      "div.figures",
      {},
      figure("This process", status.ready ? "Ready" : "Not ready", `${status.name} · ${status.version}`),
      figure("Nodes", `${up} of ${status.nodes.length}`, up === 1 ? "is up" : "are up"),
      figure("Points", number(points), `in ${count(status.collections.length, "collection")}`),
      figure(
        "Live recall",
        recall.sampled > 0 ? percent(recall.share, 1) : "–",
        recall.sampled > 0 ? `of ${count(recall.sampled, "sampled neighbour")}` : "no search by an index yet",
      ),
    ),
    h(
      "div.pair",
      {},
      card(
        "Requests a second",
        null,
        chart(
          "Requests a second",
          overTime((seen, seconds) => observations(seen) / seconds),
          number,
        ),
      ),
      card(
        "Latency",
        h("small", {}, "95th percentile"),
        chart(
          "Latency",
          overTime((seen) => quantile(seen, 0.95)),
          latency,
        ),
      ),
    ),
    collections,
    status.store_cache && cacheCard(status.store_cache),
    card(
      "Since this process started",
      badge(failed > 0 ? "bad" : "plain", count(failed, "server error")),
      table(["Requests", "#Count", "#Median", "#95th percentile", "#99th percentile"], rows),
    ),
    h(
      "small",
      {},
      "Requests and recall are those of the process that serves this page. The charts fill while this tab is open.",
    ),
  ];
}

/** @param {View} view */
export function overviewTab({ signal }) {
  /** @type {Look} */
  let shown;
  const collectionsCard = tableCard({
    noun: "collection",
    columns: ["Name", "State", "#Points", "#Shards answering", "Live recall"],
    textOf: (/** @type {Status["collections"][number]} */ { name }) => name,
    row: (collection) => collectionRow(collection, shown.metrics, shown.status.problems),
    none: h("p.hint", {}, "There is no collection yet."),
  });
  /** @param {Look} look */
  function drawAll(look) {
    shown = look;
    const collections = look.status.collections.toSorted((a, b) => byName(a.name, b.name));
    return draw(look, collectionsCard("Collections", collections));
  }
  return live({ signal, everyMs: EVERY_MS, load: () => load(signal), draw: drawAll });
}
