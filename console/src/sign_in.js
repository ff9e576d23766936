// Asks for a key.
import { keyHeader, storeKey } from "./api.js";
import { fill, h } from "./dom.js";
import { failure, field, notice } from "./widgets.js";

/** @param {string} [reason] why the former key has ended */
export function signInScreen(reason) {
  const key = h("input", { type: "password", required: true, autocomplete: "current-password" });
  const problem = h("div", {}, reason ? notice("warn", reason) : null);

  /** @param {SubmitEvent} event */
  async function onsubmit(event) {
    event.preventDefault();
    try {
      const response = await fetch("/v1/caller", { headers: keyHeader(key.value.trim()) });
      if (response.status === 401) throw new Error("The server does not know this key.");
      if (!response.ok) throw new Error((await response.json()).status.error);
      storeKey(key.value.trim());
      location.reload();
    } catch (error) {
      fill(problem, failure(error));
      key.select();
    }
  }

  return h(
    "main.sign-in",
    {},
    h(
      "form.card.stack",
      { onsubmit },
      h("img", { src: "/dashboard/logo.svg", alt: "" }),
      h("h1", {}, "Sign in to Shoal"),
      field("Key", key),
      problem,
      h("button.button.primary", {}, "Sign in"),
      h(
        "small",
        {},
        "Use the operator's key, a tenant's key or a JWT. The browser keeps it until you close this tab.",
      ),
    ),
  );
}
