"""The first download of the models: its progress, and its end in a program that ends sooner.

The engine of a directory fetches the models in the background, and that ends when it is closed.
"""

from __future__ import annotations

import re
import sys
import time
from collections.abc import Callable, Mapping
from typing import Any, Self

from ._library import is_canceled
from .errors import Error, Unavailable

#: The cause of a refusal while a model is fetched. Nothing was done then.
UNDER_WAY = "model_downloading"
#: Two states of a model in the status.
WAITING, FAILED = "waiting to be fetched", "failed"
LOOK_S = 0.25
#: Seconds between two lines about the same step, where a line cannot be written over.
LINE_S = 5
#: A closing database stops waiting for a download that does not advance for so long.
STALLED_S = 30
#: The same for a conversion, which tells no progress.
CONVERSION_S = 600


def is_watched() -> bool:
    """Whether somebody looks on: in a notebook or on a terminal."""
    return (sys.stderr is not None and sys.stderr.isatty()) or "ipykernel" in sys.modules


def say(text: str) -> None:
    if sys.stderr is not None:
        print(f"shoal: {text}", file=sys.stderr, flush=True)


class Progress:
    """Tells on standard error how far a model is."""

    def __init__(self) -> None:
        self._step = ""
        self._shown_at = 0.0
        self._width = 0

    def show(self, text: str) -> None:
        step, now = re.sub(r"\d+", "", text), time.monotonic()
        if is_watched():
            line = f"shoal: {text}"
            print("\r" + line.ljust(self._width), end="", file=sys.stderr, flush=True)
            self._width = len(line)
        elif step != self._step or now - self._shown_at >= LINE_S:
            say(text)
            self._step, self._shown_at = step, now

    def wait_after(self, error: Unavailable) -> None:
        """Pauses before the next try if a model is on its way; raises any other error."""
        if error.cause != UNDER_WAY:
            raise error
        self.show(str(error))
        time.sleep(LOOK_S)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self._width > 0:
            print(file=sys.stderr)


def missing_models(status: Mapping[str, Any]) -> dict[str, str]:
    """The models that are not on the machine, each with the state of its download."""
    return {m["name"]: m["fetch"] for m in status.get("models", ()) if "fetch" in m}


def finish(status: Callable[[], Mapping[str, Any]]) -> None:
    """Waits until each model is there or has failed, or until Ctrl-C or a cancellation."""
    if isinstance(sys.exc_info()[1] or getattr(sys, "last_value", None), KeyboardInterrupt):
        return
    last, changed_at = "", 0.0
    with Progress() as progress:
        while not is_canceled():
            try:
                missing = missing_models(status())
            except Error as error:
                if last:
                    say(f"the download is left for the next time: {error}")
                return
            coming = [f"{name}: {state}" for name, state in missing.items() if state != FAILED]
            coming.sort(key=lambda text: text.endswith(WAITING))  # the one under way first
            if not coming:
                return
            if not last:
                say("finishing the download of the models; Ctrl-C leaves it for the next time")
            if coming[0] != last:
                last, changed_at = coming[0], time.monotonic()
            progress.show(last)
            patience_s = CONVERSION_S if last.endswith(("converting", "checking")) else STALLED_S
            if time.monotonic() - changed_at > patience_s:
                say("the download does not advance here, and is left for the next time")
                return
            time.sleep(LOOK_S)
