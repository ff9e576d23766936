// Lists, makes, restores and deletes backups.
import { call, path, send } from "./api.js";
import { h, icon } from "./dom.js";
import { bytes, count, date } from "./format.js";
import { refresh } from "./route.js";
import {
  badge,
  button,
  card,
  dialog,
  empty,
  field,
  iconButton,
  jsonView,
  select,
  table,
  toast,
} from "./widgets.js";

async function create() {
  /** @type {Backup & { sent_bytes: number, note?: string }} */
  const { sent_bytes, note } = await call("POST", "/v1/snapshots", { body: {} });
  toast(note ? "warn" : "good", `The backup is made; ${bytes(sent_bytes)} were new. ${note ?? ""}`);
  refresh();
}

/** @param {Backup} backup */
function restore({ name, collections }) {
  /** @type {[string, string][]} */
  const single = collections.map((collection) => [collection, `Only the collection ${collection}`]);
  const what = select([...single, ["", "Everything in it"]], collections[0] ?? "");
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

/** @param {Backup} backup */
async function remove({ name }) {
  const action = () => call("DELETE", path`/v1/snapshots/${name}`);
  const text = h("p", {}, "The other backups stay whole.");
  if (await dialog({ title: `Delete ${name}?`, verb: "Delete", danger: true, action }, text)) refresh();
}

/** @param {View} view */
export async function backupsTab({ caller, signal }) {
  const mayChange = caller.role === "operator";
  /** @type {Backup[]} */
  const backups = await call("GET", "/v1/snapshots", { signal });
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
        backup.scheduled && badge("plain", "scheduled"),
      ],
      date(backup.created),
      backup.whole
        ? `${count(backup.collections.length, "collection")}, ${count(backup.tenants, "tenant")}`
        : backup.collections.join(", "),
      bytes(backup.bytes),
      mayChange && [
        button("Restore", () => restore(backup), { "aria-label": `Restore ${backup.name}` }),
        iconButton("trash", `Delete ${backup.name}`, () => remove(backup)),
      ],
    ]);
  return card(count(backups.length, "backup"), add, table(["Backup", "Made", "Holds", "#Size", ""], rows));
}
