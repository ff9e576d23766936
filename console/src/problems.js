// Shows the server's list of current problems.
import { h } from "./dom.js";
import { date } from "./format.js";
import { notice, remark } from "./widgets.js";

/** @param {Status["problems"][number]} problem */
export function problemNotice({ kind, severity, collection, subject, cause, since, remedy }) {
  const title = kind[0].toUpperCase() + kind.slice(1).replaceAll("_", " ");
  const place = [subject, collection].filter(Boolean).join(" in ");
  const shown = notice(
    severity === "error" ? "bad" : "warn",
    h("strong", {}, place ? `${title}: ${place}` : title),
    remark(`Since ${date(since)}: ${cause}`),
    remark(remedy),
  );
  shown.setAttribute("role", "alert");
  return shown;
}
