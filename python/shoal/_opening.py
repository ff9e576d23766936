"""Chooses the connection for the arguments of :func:`shoal.open`."""

from __future__ import annotations

from collections.abc import Sequence

from ._address import warn_among_files
from ._connection import Connection
from ._publication import PUBLICATION, PublicationConnection, resolve
from ._shared import SharedConnection
from ._temporary import TEMPORARY, TemporaryConnection
from .errors import InvalidRequest


def connect(
    url: str,
    timeout: float,
    api_key: str | None,
    providers: str | Sequence[str] | None,
    local_models: bool,
    model: str | None,
    shared: bool,
    publication_keys: str | None,
) -> Connection:
    if providers is not None and not isinstance(providers, str):
        providers = " ".join(providers)
    url = resolve(url, timeout, api_key)
    if url.startswith(PUBLICATION):  # Any number of processes may read it, so `shared` holds.
        if api_key is not None:
            raise InvalidRequest("a publication has no API keys; an encrypted one takes `key_file`")
        keys = publication_keys
        return PublicationConnection(
            url, timeout, keys, providers=providers, model=model, local_models=local_models
        )
    if publication_keys is not None:
        raise InvalidRequest(f"`key_file` is for a publication, and none was found at {url}")
    if shared:
        if url == TEMPORARY:
            raise InvalidRequest("a temporary database cannot be shared; give a directory")
        if api_key is not None:
            raise InvalidRequest("a shared directory takes no `api_key`; use `acting_for`")
        return SharedConnection(url, timeout, providers, local_models, model)
    warn_among_files(url, stacklevel=4)
    kind = TemporaryConnection if url == TEMPORARY else Connection
    return kind(url, timeout, api_key, providers=providers, model=model, local_models=local_models)
