"""Opens a database in this process, with the checkout's Python package."""

import importlib
import os
import sys
from pathlib import Path
from typing import Any

from common import ROOT

LIBRARY = ROOT / "build/lib/libshoal-embedded.so"
PATIENCE_S = 3600


def open_database(folder: Path, library: Path) -> Any:
    """A process loads one library, so all its databases use the first."""
    os.environ["SHOAL_LIBRARY"] = str(library)
    sys.path.insert(0, str(ROOT / "python"))
    return importlib.import_module("shoal").open(folder, timeout=PATIENCE_S, local_models=False)
