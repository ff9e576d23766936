"""What can go wrong. Each message says what happened and what to do about it."""

from __future__ import annotations


class Error(Exception):
    """The base of all errors of Shoal. ``code`` is a number of ``enum shoal_status`` (shoal.h)."""

    code: int = 0
    #: A word that says more than the class, such as ``"model_downloading"``, if there is one.
    cause: str | None = None


class InvalidRequest(Error, ValueError):
    """The request is wrong; repeating it is no use."""


class VersionMismatch(InvalidRequest):
    """The document does not have the version that ``if_version`` names. Read it again."""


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


def of(code: int, why: str, cause: str = "", retry_after: int = 0) -> Error:
    """The exception for a status of libshoal, with its sentence and its details."""
    error = (VersionMismatch if cause == "version_mismatch" else BY_CODE.get(code, Error))(why)
    error.code = code
    error.cause = cause or None
    if isinstance(error, Unavailable):
        error.retry_after = retry_after or None
    return error
