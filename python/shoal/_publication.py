"""Publications: tells their addresses from those of databases, and writes them."""

from __future__ import annotations

import os
import re
from typing import Any

from ._connection import FILE, Connection
from .errors import InvalidRequest

#: Before an address, it tells libshoal that this is a publication's.
PUBLICATION = "publication:"
HEAD = "shoal.head"
#: A head begins so in every version.
MAGIC = b"SHOALPB"
PROBE_S = 5.0


def _serves_head(url: str, timeout: float) -> bool:
    """Asks for the first bytes. If nobody answers, the first call to the server tells why."""
    import http.client  # These take longer to import than most programs of Shoal to start.
    import urllib.request

    opener = urllib.request.OpenerDirector()  # It follows no redirect, and raises no status.
    opener.add_handler(urllib.request.ProxyHandler())
    opener.add_handler(
        urllib.request.HTTPSHandler() if url.startswith("https") else urllib.request.HTTPHandler()
    )
    try:
        request = urllib.request.Request(
            f"{url.rstrip('/')}/{HEAD}", headers={"Range": f"bytes=0-{len(MAGIC) - 1}"}
        )
        with opener.open(request, timeout=min(timeout, PROBE_S) or PROBE_S) as reply:
            return bool(reply.read(len(MAGIC)) == MAGIC)
    except OSError, ValueError, http.client.HTTPException:
        return False


def resolve(url: str, timeout: float, api_key: str | None) -> str:
    """Returns the address for libshoal. A key, or files of TLS, are only for a server."""
    if url.startswith(("http://", "https://")):
        is_publication = api_key is None and "?" not in url and _serves_head(url, timeout)
    elif url.startswith(FILE):
        path = url.removeprefix(FILE)
        has = [os.path.exists(os.path.join(path, name)) for name in (HEAD, "log.mdb")]
        is_publication = has == [True, False]
    else:
        is_publication = url.startswith("s3://")
    return PUBLICATION + url if is_publication else url


class PublicationConnection(Connection):
    def _reconnect(self) -> None:
        raise InvalidRequest("another process has opened the publication; open it again here")


def keys_in(key_file: str | os.PathLike[str] | None) -> str | None:
    """libshoal checks the text, and quotes none of it."""
    if key_file is None:
        return None
    with open(os.path.expanduser(key_file), encoding="ascii", errors="replace") as file:
        return file.read()


def request_of(
    address: str | os.PathLike[str], force: bool, grace: float | None, keys: str | None = None
) -> dict[str, Any]:
    """The body of the request that publishes a collection."""
    name = os.fspath(address)
    if not name:
        raise InvalidRequest("a directory or s3://BUCKET/PREFIX is needed, not an empty text")
    if "://" not in name and re.match(r"[A-Za-z][A-Za-z0-9+.-]*:", name):  # RFC 3986's scheme
        raise InvalidRequest(
            f"{name!r} is no address; write 's3://BUCKET/PREFIX', or for a directory './{name}'"
        )
    whole = name if "://" in name else os.path.abspath(os.path.expanduser(name))
    given = {"grace_s": None if grace is None else int(grace), "keys": keys}
    return {"address": whole, "force": force} | {k: v for k, v in given.items() if v is not None}
