"""Publications behind real servers: nginx (deps/nginx.sh) and SeaweedFS (deps/seaweedfs.sh)."""

from __future__ import annotations

import contextlib
import os
import pathlib
import socket
import subprocess
from collections.abc import Iterator

from published_folder import QUESTION, check_story, user_at, write_notes
from remotes import installed, listens, seaweedfs
from shoald import until


@contextlib.contextmanager
def nginx(folder: pathlib.Path) -> Iterator[str]:
    """Serves folder/www, and gives its URL."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    temporary = "".join(f"{kind}_temp_path {folder}/temp; " for kind in kinds)
    user = "user root;" if os.geteuid() == 0 else ""  # Its default group may not exist.
    (folder / "nginx.conf").write_text(
        f"{user} daemon off; master_process off; pid {folder}/pid; events {{}} http {{"
        f"{temporary} access_log off; server {{ listen 127.0.0.1:{port}; root {folder}/www; }} }}")
    command = [installed("nginx") / "nginx", "-e", "stderr", "-c", folder / "nginx.conf"]
    with subprocess.Popen(command) as process:
        try:
            until(lambda: process.poll() is not None or listens(port))
            assert process.poll() is None
            yield f"http://127.0.0.1:{port}"
        finally:
            process.kill()


def test_nginx_serves_a_published_folder(tmp_path: pathlib.Path) -> None:
    with nginx(tmp_path) as url:
        check_story(tmp_path, tmp_path / "www/notes", f"{url}/notes")


def test_a_folder_is_published_to_seaweedfs_again_and_withdrawn(tmp_path: pathlib.Path) -> None:
    address = "s3://bucket/notes"
    with seaweedfs(tmp_path) as weed, user_at(tmp_path / "home", **weed.env) as user:
        write_notes(user)
        user.piped("publish", "./notes", address)
        assert "six in the morning" in user.piped("ask", address, QUESTION).raw
        user.write("notes/harbour.md", "The harbour opens at nine.\n")
        assert "and removed" in user.piped("publish", "./notes", address, "--grace", "0s").raw
        assert "at nine" in user.piped("ask", address, QUESTION).raw
        user.piped("--url", "temporary://", "publication", "withdraw", address)
        assert "no publication" in user.shown("ask", address, QUESTION, code=1).notes
