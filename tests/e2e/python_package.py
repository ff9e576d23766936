"""The Python package of this build, for tests: a wheel, and environments with it that are as empty
as a new user's."""

import os
import pathlib
import subprocess
import sys

from shoald import MODELS, scaled

ROOT = pathlib.Path(__file__).parents[2]
PYTHON_VERSION = (ROOT / ".python-version").read_text().strip()
NOTES = {
    "harbour.txt": "The harbour opens at six. Boats longer than forty metres need a pilot.",
    "bread.txt": "Bake the rye bread for fifty minutes at 210 degrees.",
}


def run(*command, **more):
    done = subprocess.run([str(c) for c in command], text=True, capture_output=True,
                          timeout=scaled(3600), check=False, **more)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def build_wheel(folder, build=""):
    """Of what this build tree has; by default as `make wheel` does. `make test` has made it."""
    if "SHOAL_WHEEL" in os.environ:
        return pathlib.Path(os.environ["SHOAL_WHEEL"])
    run(sys.executable, "-m", "pip", "wheel", "--no-deps", "--no-build-isolation", "-w", folder,
        ROOT, env={**os.environ, "SHOAL_BUILD": str(build or os.environ.get("SHOAL_BUILD", ""))})
    return next(folder.glob("shoal-*.whl"))


class Home:
    """An empty home directory with an environment of Python, outside the checkout, and a folder of
    notes."""

    def __init__(self, folder, *install):
        self.path = folder
        self.python = folder / "venv/bin/python"
        self.env = {"HOME": str(folder), "PATH": f"{self.python.parent}:/usr/bin:/bin",
                    "SHOALD_EXIT_AFTER": "1ms", "SHOALD_DOCUMENT_EMBEDDER": "fast"}
        if MODELS.is_dir():  # else they are fetched, as a new user's are
            self.env["SHOALD_MODELS"] = str(MODELS)
        run(sys.executable, "-m", "venv", "--without-pip", folder / "venv")
        run(sys.executable, "-m", "pip", "--python", self.python, "install", *install,
            env={**os.environ, "PIP_DISABLE_PIP_VERSION_CHECK": "1"})
        self.packages = next(folder.glob("venv/lib/python*/site-packages"))
        (folder / "notes").mkdir()
        for name, text in NOTES.items():
            (folder / "notes" / name).write_text(text)

    def run(self, *command):
        return run(*command, cwd=self.path, env=self.env)
