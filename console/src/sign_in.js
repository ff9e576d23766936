// Asks for a key, and offers single sign-on if the server has it.
import { keyHeader, received, request, storeKey } from "./api.js";
import { fill, h } from "./dom.js";
import { beginSignIn, findClient } from "./oidc.js";
import { button, failure, field, notice } from "./widgets.js";

/** @param {string} [reason] why the former key has ended */
export function signInScreen(reason) {
  const key = h("input", { type: "password", required: true, autocomplete: "current-password" });
  const problem = h("div", {}, reason ? notice("warn", reason) : null);

  /** @param {SubmitEvent} event */
  async function onsubmit(event) {
    event.preventDefault();
    try {
      const response = await request("/v1/caller", { headers: keyHeader(key.value.trim()) });
      if (response.status === 401) throw new Error("The server does not know this key.");
      if (!response.ok) throw new Error((await received(response.json())).status.error);
      storeKey(key.value.trim());
      location.reload();
    } catch (error) {
      fill(problem, failure(error));
      key.select();
    }
  }

  const heading = h("h1", {}, "Sign in to Shoal");
  const submit = h("button.button.primary", {}, "Sign in");
  const report = (/** @type {unknown} */ error) => fill(problem, failure(error));
  findClient().then((client) => {
    if (!client) return;
    const offer = button("Continue with single sign-on", () => beginSignIn().catch(report));
    offer.classList.add("primary");
    submit.classList.remove("primary");
    heading.after(offer);
    if (!key.value) offer.focus();
  }, report);

  return h(
    "main.sign-in",
    {},
    h(
      "form.card.stack",
      { onsubmit },
      h("img", { src: "/dashboard/logo.svg", alt: "" }),
      heading,
      field("Key", key),
      problem,
      submit,
      h(
        "small",
        {},
        "Use the operator's key, a tenant's key or a JWT. The browser keeps it until you sign out or close this tab.",
      ),
    ),
  );
}
