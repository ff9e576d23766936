// Signs all tabs out, and leaves nothing in the browser. storage.js says how the other tabs learn of it.

import { countConversations } from "./conversations.js";
import { dialog } from "./dialog.js";
import { fill, h } from "./dom.js";
import { count } from "./format.js";
import { endSession } from "./oidc.js";
import { hasDrafts, hasMissedSignOut, signedOut, wipeTab } from "./storage.js";
import { waiting } from "./widgets.js";

/** Returns the address that ends the issuer's own session, if there is one. */
export function leaveTab() {
  const ending = endSession();
  wipeTab();
  fill(document.body, h("main.sign-in", {}, waiting("Signing out")));
  return ending;
}

/**
 * The page is loaded again, so that nothing of one key's data is left for the next.
 * @param {URL | "" | undefined} [atIssuer]
 */
function startAnew(atIssuer) {
  history.replaceState(null, "", "/dashboard");
  if (atIssuer) location.replace(atIssuer);
  else location.reload();
}

export async function signOut() {
  const conversations = countConversations();
  const lost = [
    conversations > 0 && count(conversations, "conversation"),
    hasDrafts() && "your drafts",
  ].filter(Boolean);
  const question = { title: "Sign out?", verb: "Sign out", danger: true, action() {} };
  const text = h("p", {}, `This signs out all tabs, and deletes ${lost.join(" and ")} from this browser.`);
  if (lost.length > 0 && !(await dialog(question, text))) return;
  localStorage.clear();
  startAnew(await leaveTab());
}

/** @param {StorageEvent} event its key is null if the storage was cleared */
async function follow({ key }) {
  if (key !== null && !hasMissedSignOut()) return;
  await leaveTab();
  startAnew();
}

addEventListener("storage", follow, { signal: signedOut });
