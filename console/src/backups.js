// Lists, makes, restores and deletes backups, and tells what is wrong with them.
import { ApiError, call, path, send } from "./api.js";
import { h, icon } from "./dom.js";
import { bytes, count, date } from "./format.js";
import { problemNotice } from "./problems.js";
import { refresh } from "./route.js";
import {
  badge,
  button,
  card,
  dialog,
  empty,
  failure,
  field,
  iconButton,
  jsonView,
  select,
  table,
  toast,
} from "./widgets.js";

/** @param {{ partial?: boolean }} body */
async function backUp(body) {
  /** @type {{ sent_bytes: number, note?: string }} */
  const made = await call("POST", "/v1/snapshots", { body });
  toast(
    made.note ? "warn" : "good",
    `The backup is done; ${bytes(made.sent_bytes)} were new. ${made.note ?? ""}`,
  );
  refresh();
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

async function verify() {
  /** @type {VerifyReport} */
  const report = await call("POST", "/v1/snapshots/verify");
  const done = `Read ${bytes(report.bytes)}, and sent ${count(report.repaired, "part")} again.`;
  const verdict = report.sound ? "All is sound." : report.faults.join(". ") || "Some damage remains.";
  toast(report.sound ? "good" : "warn", `${done} ${verdict}`);
  refresh();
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

/** @param {Offer} offer */
function restore({ name, collections, offersAll }) {
  /** @type {[string, string][]} */
  const single = collections.map((collection) => [collection, `Only the collection ${collection}`]);
  const what = select(offersAll ? [...single, ["", "Everything in it"]] : single, collections[0] ?? "");
  async function action() {
    const body = { collection: what.value || undefined };
    // The report stands beside the result. It names what was left out, and keys that work again.
    const reply = await (await send("POST", path`/v1/snapshots/${name}/restore`, { body })).json();
    const report = Object.entries(reply).filter(([key]) => !["result", "status", "time"].includes(key));
    dialog({ title: "Restored", verb: "Done" }, jsonView(Object.fromEntries(report))).then(refresh);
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

/** @param {{ name: string }} backup */
async function remove({ name }) {
  const action = () => call("DELETE", path`/v1/snapshots/${name}`);
  const text = h("p", {}, "The other backups stay intact.");
  if (await dialog({ title: `Delete ${name}?`, verb: "Delete", danger: true, action }, text)) refresh();
}

/**
 * @param {Offer} backup
 * @param {boolean} mayChange
 */
function actions(backup, mayChange) {
  return (
    mayChange && [
      (backup.offersAll || backup.collections.length > 0) &&
        button("Restore", () => restore(backup), { "aria-label": `Restore ${backup.name}` }),
      iconButton("trash", `Delete ${backup.name}`, () => remove(backup)),
    ]
  );
}

/**
 * @param {SleepingSnapshot[]} snapshots
 * @param {boolean} mayChange
 */
function sleepingCard(snapshots, mayChange) {
  const rows = snapshots.map(({ name, collection, state, damaged, slept, points, own, bytes: size }) => [
    [
      collection,
      badge(state === "stray" ? "warn" : "plain", state),
      damaged && badge("bad", "damaged"),
      !own && badge("plain", "another cluster"),
    ],
    date(slept),
    count(points, "point"),
    bytes(size),
    actions(
      { name, collections: damaged ? [] : [collection], offersAll: !damaged },
      mayChange && !(own && state === "asleep"),
    ),
  ]);
  return card("Sleeping collections", null, table(["Collection", "Since", "Holds", "#Size", ""], rows));
}

/**
 * @param {Backup[]} backups
 * @param {boolean} mayChange
 */
function backupsCard(backups, mayChange) {
  const add = mayChange && button([icon("plus"), "Back up now"], create, { class: "primary" });
  if (backups.length === 0) {
    const schedule = h("code", {}, "--backup-every 24h");
    return empty(
      "database",
      "No backups yet",
      ["Make one now, or start the server with ", schedule, "."],
      add,
    );
  }
  const rows = backups
    .toSorted((a, b) => b.created.localeCompare(a.created) || b.name.localeCompare(a.name))
    .map((backup) => [
      [
        backup.name,
        backup.latest && badge("good", "latest"),
        backup.state !== "complete" && badge(backup.state === "damaged" ? "bad" : "warn", backup.state),
        backup.scheduled && badge("plain", "scheduled"),
        backup.zone && badge("plain", backup.zone),
        backup.damaged.length > 0 && h("small.line", {}, `Cannot restore ${backup.damaged.join(", ")}.`),
        ...backup.missing.map(({ name, reason, kept }) =>
          h(
            "small.line",
            {},
            `Could not save ${name}${kept ? `, and has its copy of ${date(kept)}` : ""}: ${reason}`,
          ),
        ),
      ],
      date(backup.created),
      backup.state === "unfinished"
        ? "nothing yet"
        : `${count(backup.collections.length, "collection")}, ${count(backup.tenants, "tenant")}`,
      bytes(backup.bytes),
      actions(offerOf(backup), mayChange),
    ]);
  const tools = mayChange && [button("Verify", verify), add];
  return card(count(backups.length, "backup"), tools, table(["Backup", "Made", "Holds", "#Size", ""], rows));
}

/** @param {View} view */
export async function backupsTab({ caller, signal }) {
  const mayChange = caller.role === "operator";
  /** @type {Status} */
  const { problems } = await call("GET", "/v1/status", { signal });
  const notices = problems.filter(({ kind }) => kind === "backup_failing").map(problemNotice);
  try {
    /** @type {{ result: Backup[], sleeping: SleepingSnapshot[] }} */
    const { result, sleeping } = await (await send("GET", "/v1/snapshots", { signal })).json();
    return [
      ...notices,
      backupsCard(result, mayChange),
      sleeping.length > 0 && sleepingCard(sleeping, mayChange),
    ];
  } catch (error) {
    if (notices.length === 0) throw error;
    return [...notices, failure(error)];
  }
}
