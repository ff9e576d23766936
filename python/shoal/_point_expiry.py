"""Gives the payloads of points the member by which they expire."""

from __future__ import annotations

import datetime
from collections.abc import Mapping, Sequence
from typing import Any

from ._adding import Duration, Moment, expiry_of
from .errors import InvalidRequest


def expiring(
    payloads: Sequence[Mapping[str, Any] | None],
    expires_at: Moment | None,
    ttl: Duration | None,
) -> Sequence[Mapping[str, Any] | None]:
    """A payload has a time, so a ttl counts from now by this machine's clock."""
    expiry = expiry_of(expires_at, ttl)
    if len(expiry) > 1:
        raise InvalidRequest("give either expires_at or ttl")
    if "ttl" in expiry:
        now = datetime.datetime.now(datetime.UTC)
        expiry = expiry_of(now + datetime.timedelta(seconds=expiry["ttl"]), None)
    if not expiry:
        return payloads
    return [{**(payload or {}), "_expires_at": expiry["expires_at"]} for payload in payloads]
