"""Gives the payloads of points the member by which they expire."""

from __future__ import annotations

import datetime
from collections.abc import Mapping, Sequence
from typing import Any

from .errors import InvalidRequest


def expiring(
    payloads: Sequence[Mapping[str, Any] | None],
    expires_at: datetime.datetime | str | None,
    ttl: float | datetime.timedelta | None,
) -> Sequence[Mapping[str, Any] | None]:
    """A time without a zone is local, as everywhere in Python. The server checks a text."""
    if ttl is not None:
        if expires_at is not None:
            raise InvalidRequest("give either expires_at or ttl")
        try:
            span = ttl if isinstance(ttl, datetime.timedelta) else datetime.timedelta(seconds=ttl)
            expires_at = datetime.datetime.now(datetime.UTC) + span
        except (OverflowError, TypeError, ValueError) as error:
            raise InvalidRequest(f"ttl is {ttl!r}: {error}") from None
        if span <= datetime.timedelta():
            raise InvalidRequest(f"ttl is {ttl!r}; it must be over 0")
    if expires_at is None:
        return payloads
    if isinstance(expires_at, datetime.datetime):
        expires_at = expires_at.astimezone(datetime.UTC).isoformat()
    return [{**(payload or {}), "_expires_at": expires_at} for payload in payloads]
