// Lists, makes, restores and deletes backups, and tells what is wrong with them.

import { ApiError, call, path, wholeReply } from "./api.js";
import { dialog } from "./dialog.js";
import { h, icon } from "./dom.js";
import { byName, bytes, count, date } from "./format.js";
import { tableCard } from "./lists.js";
import { live, lookAgain } from "./live.js";
import { problemNotice } from "./problems.js";
import { storesCard, verifyBackups } from "./stores.js";
import {
  badge,
  button,
  failure,
  field,
  iconButton,
  messageOf,
  notice,
  remark,
  select,
  toast,
} from "./widgets.js";

/** Each look reads the list of backups from the store. */
const EVERY_MS = 10_000;
/** No collection has this name. */
const EVERYTHING = "/";
const NAMED_MAX = 10;

/** @param {{ partial?: boolean }} body */
async function backUp(body) {
  /** @type {{ sent_bytes: number, note?: string }} */
  const made = await call("POST", "/v1/snapshots", { body });
  toast(
    made.note ? "warn" : "good",
    `The backup is done; ${bytes(made.sent_bytes)} were new. ${made.note ?? ""}`,
  );
  lookAgain();
}

/** If a collection cannot be saved, this offers a backup of the others. */
async function create() {
  try {
    await backUp({});
  } catch (error) {
    if (!(error instanceof ApiError) || ![403, 503].includes(error.status)) throw error;
    const action = () => backUp({ partial: true });
    dialog({ title: "The backup failed", verb: "Make a partial backup", action }, failure(error));
  }
}

/**
 * What can be restored of a backup or a snapshot.
 * @typedef {{ name: string, collections: string[], offersAll: boolean }} Offer
 */

/** @param {Backup} backup */
function offerOf({ name, state, collections, damaged }) {
  return {
    name,
    collections: state === "unfinished" ? [] : collections.filter((one) => !damaged.includes(one)),
    offersAll: state === "complete" || state === "partial",
  };
}

/** @param {RestoreReport} report */
function reportView({ collections, asleep, aliases, tenants, revived_keys, shards_short_of_copies, notes }) {
  const keys = revived_keys.map(({ tenant, id }) => `${tenant}/${id}`);
  const sentences = [
    collections.length > 0 &&
      `Restored ${count(collections.length, "collection")}: ${collections.join(", ")}.`,
    asleep.length > 0 && `These sleep in the store: ${asleep.join(", ")}.`,
    aliases + tenants > 0 && `Restored ${count(tenants, "tenant")}, and ${aliases} of the aliases.`,
  ];
  const warnings = [
    keys.length > 0 && `These keys work again: ${keys.join(", ")}.`,
    shards_short_of_copies > 0 && `Still under-replicated: ${count(shards_short_of_copies, "shard")}.`,
    ...notes,
  ];
  return [
    sentences.map((text) => text && h("p", {}, text)),
    warnings.map((text) => text && notice("warn", text)),
  ];
}

/**
 * @param {Offer} offer
 * @param {string | null} chosen a collection. If the backup lacks it, the user has to choose.
 */
function restore({ name, collections, offersAll }, chosen) {
  /** @type {[string, string][]} */
  const options = collections.toSorted(byName).map((one) => [one, `Only the collection ${one}`]);
  if (offersAll) options.push([EVERYTHING, "Everything in it"]);
  const what = select([["", "Choose what to restore"], ...options], chosen ?? "", { required: true });
  async function action() {
    const body = { collection: what.value === EVERYTHING ? undefined : what.value };
    const reply = await wholeReply("POST", path`/v1/snapshots/${name}/restore`, { body });
    dialog({ title: "Restored", verb: "Done" }, reportView(reply.restored)).then(lookAgain);
  }
  return dialog(
    { title: `Restore ${name}?`, verb: "Restore", danger: true, action },
    field("What", what),
    h(
      "p",
      {},
      "A collection of the same name is replaced, so what was written to it since the backup is lost.",
    ),
  );
}

/**
 * @param {string} name
 * @param {string} loss says what is lost with it
 */
async function remove(name, loss) {
  const action = () => call("DELETE", path`/v1/snapshots/${name}`);
  await dialog({ title: `Delete ${name}?`, verb: "Delete", danger: true, action }, h("p", {}, loss));
  lookAgain();
}

/**
 * @param {Offer} backup
 * @param {string | null} chosen
 * @param {() => string} loss
 */
function actions(backup, chosen, loss) {
  return [
    (backup.offersAll || backup.collections.length > 0) &&
      button("Restore", () => restore(backup, chosen), { "aria-label": `Restore ${backup.name}` }),
    iconButton("trash", `Delete ${backup.name}`, () => remove(backup.name, loss())),
  ];
}

/**
 * @param {SleepingSnapshot} snapshot
 * @param {boolean} mayChange
 */
function sleepingRow({ name, collection, state, damaged, slept, points, own, bytes: size }, mayChange) {
  const loss =
    state === "woken"
      ? `The collection ${collection} has woken since, and does not need this copy.`
      : `This may be the only copy of the collection ${collection}. It cannot be brought back.`;
  const offer = { name, collections: damaged ? [] : [collection], offersAll: false };
  return [
    [
      collection,
      badge(state === "stray" ? "warn" : "plain", state),
      damaged && badge("bad", "damaged"),
      !own && badge("plain", "another cluster"),
    ],
    date(slept),
    count(points, "point"),
    bytes(size),
    mayChange && !(own && state === "asleep") && actions(offer, collection, () => loss),
  ];
}

/** @param {Backup} backup */
function backupCells(backup) {
  return [
    [
      backup.name,
      backup.latest && badge("good", "latest"),
      backup.state !== "complete" && badge(backup.state === "damaged" ? "bad" : "warn", backup.state),
      backup.scheduled && badge("plain", "scheduled"),
      backup.zone && badge("plain", backup.zone),
      backup.damaged.length > 0 && h("small.line", {}, `Cannot restore ${backup.damaged.join(", ")}.`),
      ...backup.missing.map(({ name, reason, kept }) =>
        remark(`Could not save ${name}${kept ? `, and has its copy of ${date(kept)}` : ""}: ${reason}`),
      ),
    ],
    date(backup.created),
    backup.state === "unfinished"
      ? "nothing yet"
      : `${count(backup.collections.length, "collection")}, ${count(backup.tenants, "tenant")}`,
    bytes(backup.bytes),
  ];
}

/**
 * Says what is lost with a backup: the collections that no other one can restore.
 * @param {Backup} backup
 * @param {Backup[]} all
 */
function lossWith(backup, all) {
  const kept = new Set(all.flatMap((other) => (other === backup ? [] : offerOf(other).collections)));
  const lost = offerOf(backup).collections.filter((name) => !kept.has(name));
  return lost.length > 0
    ? `No other backup has ${lost.length > NAMED_MAX ? `${lost.length} of its collections` : lost.join(", ")}.`
    : "The other backups stay intact.";
}

/**
 * The state of the stores is shown also when their backups cannot be listed.
 * @param {AbortSignal} signal
 */
async function load(signal) {
  /** @type {Status} */
  const status = await call("GET", "/v1/status", { signal });
  const problems = status.problems.filter(({ kind }) => kind === "backup_failing");
  // A trouble that is listed as a problem is not repeated in the row of its store.
  const stores = status.backups.map((store) => ({
    ...store,
    check_age_s: undefined,
    trouble: problems.some(({ cause }) => cause === store.trouble) ? undefined : store.trouble,
  }));
  try {
    /** @type {{ result: Backup[], sleeping: SleepingSnapshot[] }} */
    const { result, sleeping } = await wholeReply("GET", "/v1/snapshots", { signal });
    result.sort((a, b) => b.created.localeCompare(a.created) || b.name.localeCompare(a.name));
    sleeping.sort((a, b) => byName(a.collection, b.collection));
    return { problems, stores, backups: result, sleeping };
  } catch (error) {
    if (problems.length === 0) throw error;
    return { problems, stores, backups: [], sleeping: [], trouble: messageOf(error) };
  }
}

/** @param {View} view */
export function backupsTab({ caller, params, signal }) {
  const mayChange = caller.role === "operator";
  /** @type {Backup[]} */
  let all = [];
  const verify = button("Verify", verifyBackups);
  const backupsCard = tableCard({
    noun: "backup",
    columns: ["Backup", "Made", "Holds", "#Size", ""],
    textOf: (/** @type {Backup} */ { name, collections }) => `${name} ${collections.join(" ")}`,
    row: (backup) => [
      ...backupCells(backup),
      mayChange && actions(offerOf(backup), params.get("collection"), () => lossWith(backup, all)),
    ],
    actions: mayChange && [verify, button([icon("plus"), "Back up now"], create, { class: "primary" })],
    none: h(
      "p.hint",
      {},
      "Make one now, or start the server with ",
      h("code", {}, "--backup-every 24h"),
      ".",
    ),
  });
  const sleepingCard = tableCard({
    noun: "collection",
    columns: ["Collection", "Since", "Holds", "#Size", ""],
    textOf: (/** @type {SleepingSnapshot} */ { collection }) => collection,
    row: (snapshot) => sleepingRow(snapshot, mayChange),
  });
  /** @param {Awaited<ReturnType<typeof load>>} data */
  function draw({ problems, stores, backups, sleeping, trouble }) {
    all = backups;
    verify.hidden = backups.length + sleeping.length === 0;
    return [
      problems.map(problemNotice),
      trouble
        ? failure(trouble)
        : backupsCard(backups.length > 0 ? count(backups.length, "backup") : "No backups yet", backups),
      stores.length > 0 && storesCard(stores),
      sleeping.length > 0 && sleepingCard("Sleeping collections", sleeping),
    ];
  }
  return live({ signal, everyMs: EVERY_MS, load: () => load(signal), draw });
}
