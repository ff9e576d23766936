"""The TypeScript client in Chromium: in a page of another origin than the server's, and in a
worker of that page."""

import functools
import http.server
import threading

import pytest
from node_programs import install_client
from provider import Provider
from shoald import Shoald
from test_screens import browser  # noqa: F401

KEY = "the-operator"
STEPS = """
import { Shoal } from "./node_modules/shoal/dist/index.js";

export async function steps({ url, apiKey, name }) {
  let session;
  const db = new Shoal(url, {
    apiKey,
    embedder: { name: "flat", embed: (texts) => texts.map(() => [1, 2]) },
    fetch: (url, init) => ((session = init.headers["Shoal-Session"]), fetch(url, init)),
  });
  const notes = db.actingFor({ tenant: "ada" }).collection(name);
  const data = new File(["The key is kept in the Küche."], "key.txt");
  await notes.upload({ id: "a/key.txt", data, metadata: { big: 2n ** 63n + 1n } });
  let text = "";
  for await (const event of notes.stream("Where is the key kept?", { effort: "thorough" })) {
    text += event.text ?? "";
  }
  const { metadata } = await notes.get("a/key.txt");
  const refused = await new Shoal(url).collections().catch((error) => error.name);
  return [text.includes("in the Küche"), String(metadata.big), Boolean(session), refused];
}

if (!globalThis.document) {
  onmessage = async ({ data }) => postMessage(await steps(data).catch(String));
}
"""
PLACES = {
    "page": "async (given) => (await import('./steps.js')).steps(given)",
    "worker": """(given) => new Promise((resolve, reject) => {
        const worker = new Worker('./steps.js', { type: 'module' });
        worker.onmessage = ({ data }) => resolve(data);
        worker.onerror = reject;
        worker.postMessage(given);
    })""",
}


@pytest.fixture
def site(tmp_path_factory):
    folder = install_client(tmp_path_factory.mktemp("site"))
    (folder / "steps.js").write_text(STEPS)
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=folder)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/"
        server.shutdown()


def test_a_page_and_a_worker_store_and_ask(browser, site, tmp_path):  # noqa: F811
    with Provider() as provider, Shoald(tmp_path / "data", args=[
            "--api-key", KEY, "--provider", f"{provider.url},generator=big-chat"]) as server:
        page = browser.new_page()
        page.goto(site)
        for name, script in PLACES.items():
            given = {"url": f"http://{server.http}", "apiKey": KEY, "name": name}
            assert page.evaluate(script, given) == [True, str(2**63 + 1), True, "Denied"], name
