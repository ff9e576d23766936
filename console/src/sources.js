// The sources that keep collections in step: all about them for the operator, and a note for other readers.
import { call, path } from "./api.js";
import { h } from "./dom.js";
import { byName, count, date, number } from "./format.js";
import { searchableList } from "./lists.js";
import { live } from "./live.js";
import { badge, button, card, empty, meter, notice, prose, table } from "./widgets.js";

/** @type {Record<string, [Tone, string]>} */
const STATES = {
  waiting: ["plain", "Waiting"],
  syncing: ["warn", "Syncing"],
  current: ["good", "Up to date"],
  failing: ["bad", "Failing"],
};

/**
 * @param {Source} source
 * @param {Caller} caller
 */
function sourceCard(source, caller) {
  const { collection, name, state, files, unread, scans, originals, failed, failures = [] } = source;
  const body = { until: "none", rescan: true };
  const sync = () => call("POST", path`/v1/collections/${collection}/sources/${name}/sync`, { body });
  const facts = [
    `Last success: ${date(source.last_success) || "none yet"}`,
    count(source.documents, "document"),
    unread > 0 && `${number(files - unread)} of ${count(files, "file")} read`,
    scans > 0 && `${count(scans, "scan")} left to read`,
    originals > 0 && `${count(originals, "original")} left to keep`,
  ];
  const rows = failures.map((failure) => [h("bdi", {}, failure.path), prose(failure.text)]);
  return card(
    `${collection}: ${name}`,
    [badge(...(STATES[state] ?? ["plain", state])), caller.role === "operator" && button("Sync now", sync)],
    h("code", {}, source.settings.address),
    h("div.row", {}, unread > 0 && meter(1 - unread / files), facts.filter(Boolean).join(" · ")),
    source.problem && notice("bad", source.problem),
    source.warning && notice("warn", source.warning),
    rows.length > 0 && table(["Failed file", "Reason"], rows),
    failed > rows.length && h("small", {}, `${number(failed - rows.length)} more have failed.`),
  );
}

/** @param {View} view */
export function sourcesTab({ caller, signal }) {
  const command = h("code", {}, "shoal source add COLLECTION ADDRESS");
  const nameOf = (/** @type {Source} */ { collection, name }) => `${collection}: ${name}`;
  const list = searchableList({
    noun: "source",
    textOf: (/** @type {Source} */ source) => `${nameOf(source)} ${source.settings.address}`,
    draw: (sources) => sources.map((source) => sourceCard(source, caller)),
  });
  /** @param {{ sources: Source[] }} reply */
  function draw({ sources }) {
    list.show(sources.sort((a, b) => byName(nameOf(a), nameOf(b))));
    const how = [command, " keeps a collection in sync with a folder or a bucket."];
    return sources.length > 0 ? [list.input, list.rows] : empty("folder", "No sources yet", how);
  }
  return live({ signal, load: () => call("GET", "/v1/sources", { signal }), draw });
}

/**
 * Tells when a collection's source is behind or away.
 * @param {CollectionView} view
 */
export function syncNote({ caller, collection, signal }) {
  const target = path`/v1/collections/${collection.name}/sync`;
  const draw = (/** @type {{ note?: string }} */ { note }) => note && notice("warn", note);
  return live({ signal, caller, load: () => call("GET", target, { signal }), draw });
}
