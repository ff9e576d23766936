"""What an answer says about files that are not stored yet."""

import pytest
from shoald import MODELS, Shoald

pytestmark = pytest.mark.skipif(not MODELS.is_dir(), reason="the build has no models")


def test_the_note_counts_only_the_files_that_are_left(tmp_path):
    """A source counts each round of its files from 0, however many it has stored before."""
    route = "/v1/collections/notes"
    documents = [{"id": "harbour", "text": "The harbour opens at six."}]
    with Shoald(tmp_path, roles="gateway,node,catalog,generator", kinds=["embedder"]) as server:
        server.wait_models()
        server.ok("PUT", route, {})
        for done, notes in [(0, ["9 more files are"]), (8, ["1 more file is"]), (9, [])]:
            server.ok("PUT", f"{route}/documents",
                      {"documents": documents, "files_done": done, "files_total": 9})
            answer = server.ok("POST", f"{route}/ask", {"question": "When does the harbour open?"})
            assert answer["notes"] == [
                f"(Documents are still being stored: {left} not searched yet.)" for left in notes]
