"""What can go wrong. Each message says what happened and what to do about it."""

from __future__ import annotations

import re

#: NNG and the events of a stream carry an error as a code and a sentence, which ends with the time
#: to wait: limit/print.c, ERR_WORDS_RETRY of base/err_cause.h, and the form of Qdrant.
_WAIT = re.compile(r"(?:; repeat in|; retry after|\. Retry after) (\d+) ?s$")


class Error(Exception):
    """The base of all errors of Shoal. ``code`` is a number of ``enum shoal_status`` (shoal.h)."""

    code: int = 0


class InvalidRequest(Error, ValueError):
    """The request is wrong; repeating it is no use."""


class NotFound(Error, LookupError):
    """There is no such collection, document or point."""


class AlreadyExists(Error):
    """The name is taken."""


class Denied(Error, PermissionError):
    """A key or a right is missing."""


class Unavailable(Error, ConnectionError):
    """The server is away, busy or over a limit: repeat later. A write may have been applied."""

    #: The seconds to wait, if the server has named them.
    retry_after: int | None = None


class RateLimited(Unavailable):
    """A rate limit or a quota has refused the request, here or at a provider."""


class TimedOut(Error, TimeoutError):
    """The time was up. A write may still be applied."""


class Canceled(Error):
    """The call was ended from outside."""


CANCELED = 14
BY_CODE: dict[int, type[Error]] = {
    2: InvalidRequest,
    6: Unavailable,
    7: NotFound,
    8: AlreadyExists,
    9: TimedOut,
    10: Unavailable,
    13: InvalidRequest,
    CANCELED: Canceled,
    15: RateLimited,
    16: Denied,
    21: Denied,
}


def of(code: int, why: str) -> Error:
    """The exception for a status of libshoal and its sentence."""
    error = BY_CODE.get(code, Error)(why)
    error.code = code
    if isinstance(error, Unavailable) and (wait := _WAIT.search(why)):
        error.retry_after = int(wait[1])
    return error
