// The state of the backup stores with their checks, and the cache of what is read from stores.

import { call } from "./api.js";
import { dialog } from "./dialog.js";
import { h } from "./dom.js";
import { bytes, count, date, number, percent } from "./format.js";
import { lookAgain } from "./live.js";
import { badge, card, meter, notice, prose, remark, table } from "./widgets.js";

/** @type {Record<BackupStore["state"], [Tone, string]>} */
const STATES = {
  ok: ["good", "Sound"],
  none: ["plain", "No backup"],
  warning: ["warn", "Warning"],
  incomplete: ["warn", "Incomplete"],
  late: ["warn", "Late"],
  failed: ["bad", "Failing"],
};

/** Reads all backups back, and shows the report until it is closed. */
export async function verifyBackups() {
  /** @type {VerifyReport} */
  const { sound, parts, bytes: size, repaired, damaged, faults } = await call("POST", "/v1/snapshots/verify");
  const rows = damaged.map(({ backup, collection, reason }) => [
    backup,
    collection ?? "Aliases and tenants",
    prose(reason),
  ]);
  lookAgain();
  dialog(
    { title: sound ? "All backups are sound" : "The check has found faults", verb: "Done" },
    h("p", {}, `It read ${count(parts, "part")} (${bytes(size)}), and repaired ${number(repaired)}.`),
    faults.map((fault) => notice("bad", fault)),
    rows.length > 0 && table(["Backup", "Cannot restore", "Reason"], rows),
  );
}

/** @param {BackupStore} store */
function storeRow({ store, gateway, zone, state, last_backup, oldest_check, trouble }) {
  return [
    [store ? h("code", {}, store) : `The store of ${gateway}`, zone && badge("plain", zone)],
    [badge(...STATES[state]), remark(trouble)],
    date(last_backup) || "–",
    date(oldest_check) || (last_backup ? "Not all are checked yet" : "–"),
  ];
}

/** @param {BackupStore[]} stores */
export function storesCard(stores) {
  return card(
    stores.length > 1 ? "Stores" : "Store",
    null,
    table(["Place", "State", "Last backup", "Oldest check of a part"], stores.map(storeRow)),
    h("small", {}, "The server reads each part back about once a week, and sends bad ones again."),
  );
}

/** @param {StoreCache} cache */
export function cacheCard({ limit_bytes, block_bytes, copy_bytes, hits, misses, requests, fetched_bytes }) {
  const used = block_bytes + copy_bytes;
  const row = [
    h("span.row", {}, meter(used / limit_bytes), `${bytes(used)} of ${bytes(limit_bytes)}`),
    bytes(copy_bytes),
    hits + misses > 0 ? percent(hits / (hits + misses)) : "–",
    number(requests),
    bytes(fetched_bytes),
  ];
  return card(
    "Store cache",
    h("small", {}, "What this process has read of sleeping and attached collections"),
    table(["Used", "#In whole copies", "#Hit rate", "#Requests to stores", "#Fetched"], [row]),
  );
}
