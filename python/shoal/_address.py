"""Turns what :func:`shoal.open` is given into an address of libshoal."""

from __future__ import annotations

import os
import re
import warnings

from .errors import InvalidRequest

#: A scheme that has lost a colon or a slash: ``http:/host``, ``http//host``, ``shoal:host``.
BROKEN_SCHEME = re.compile(r"(https?|shoal|file|tcp|s3)(:|;?//)", re.IGNORECASE)
#: A server without a scheme. The name of a folder may have a colon too, as in ``run:2`` or
#: ``backup-10:30``, so a bare word counts as a host only before a likely port.
HOST = re.compile(
    r"(localhost|\d{1,3}(\.\d{1,3}){3}|\[[0-9a-f:]+\])(:.*)?"
    r"|([\w-]+(\.[\w-]+)+:\d{2,5}|[\w-]*:(80|443|\d{4,5}))(/.*)?",
    re.IGNORECASE,
)


def url_of(where: str | os.PathLike[str]) -> str:
    """Refuses a mistyped address, which would else become a new, empty folder."""
    name = os.fspath(where)
    if "://" in name or name.startswith("publication:/"):
        return name
    if not name.strip():
        raise InvalidRequest("a directory or the address of a server is needed, not an empty text")
    if not os.path.isdir(name):
        as_folder = f"for a directory of this name, ./{name}"
        if name == ":memory:":
            raise InvalidRequest(
                f"for a temporary database, write shoal.open() without a path or, {as_folder}"
            )
        if BROKEN_SCHEME.match(name) or HOST.fullmatch(name.strip()):
            raise InvalidRequest(
                f"{name!r} looks like a server; give http://HOST:PORT or shoal://HOST:PORT or, "
                + as_folder
            )
    return "file://" + os.path.abspath(os.path.expanduser(name))


def warn_among_files(url: str, stacklevel: int) -> None:
    """Whoever knows ``shoal ask ./notes`` may take a database's directory for such a folder."""
    path = url.removeprefix("file://")
    if path == url or not os.path.isdir(path) or not os.access(path, os.R_OK):
        return
    names = [name for name in os.listdir(path) if name[0] != "." and name != "lost+found"]
    if names and "log.mdb" not in names:
        warnings.warn(
            f"a new database is made in {path}, among files such as {min(names)}, which it does "
            f"not read. To search and ask those, use shoal.open_folder({path!r}).",
            stacklevel=stacklevel,
        )
