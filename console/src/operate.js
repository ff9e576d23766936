// The screen Operate. The operator sees the whole server, and a tenant only its own key and limits.
import { backupsTab } from "./backups.js";
import { clusterTab } from "./cluster.js";
import { h } from "./dom.js";
import { limitsTab } from "./limits.js";
import { modelsTab } from "./models.js";
import { overviewTab } from "./overview.js";
import { publicationsTab } from "./publications.js";
import { link } from "./route.js";
import { sourcesTab } from "./sources.js";
import { ownKeyTab, tenantsTab } from "./tenants.js";
import { heading, later, tabs } from "./widgets.js";

/** @typedef {Record<string, [string, (view: View) => Promise<Child>]>} Tabs */

/** @type {Tabs} */
const OF_OPERATOR = {
  overview: ["Overview", overviewTab],
  cluster: ["Cluster", clusterTab],
  models: ["Models", modelsTab],
  sources: ["Sources", sourcesTab],
  tenants: ["Tenants", tenantsTab],
  limits: ["Limits", limitsTab],
  backups: ["Backups", backupsTab],
  publications: ["Publications", publicationsTab],
};

/** @type {Tabs} */
const OF_TENANT = {
  key: ["Your key", ownKeyTab],
  limits: ["Limits", limitsTab],
  models: ["Models", modelsTab],
};

/** @param {View} view */
export function operateScreen(view) {
  const all = view.caller.role === "tenant" ? OF_TENANT : OF_OPERATOR;
  const names = Object.keys(all);
  const tab = names.find((name) => name === view.params.get("tab")) ?? names[0];
  const titles = Object.fromEntries(names.map((name) => [name, all[name][0]]));
  return h(
    "div.page",
    {},
    heading("Operate"),
    tabs("Subjects", titles, tab, (name) => link({ screen: "operate", tab: name })),
    later(all[tab][1](view), "Loading"),
  );
}
