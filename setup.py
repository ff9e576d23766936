"""The wheel: python/shoal with the programs and the engine in shoal/native. `make portable` builds
these first, unless SHOAL_BUILD names a build tree that has them. pyproject.toml has all else."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from setuptools import Distribution, setup
from setuptools.command.bdist_wheel import bdist_wheel
from setuptools.command.build_py import build_py

ROOT = Path(__file__).parent
# Of an installation, what a Python program needs, and its folder in shoal/native.
NATIVE = {
    "bin/shoal*": "bin",
    "lib*/**/libshoal-embedded.so": "lib",
    "libexec/shoal/*": "libexec/shoal",
    "share/doc/shoal/pdfium/*": "share/doc/shoal/pdfium",
}


def version():
    found = re.search(
        r"^project\(shoal VERSION ([\d.]+)", (ROOT / "CMakeLists.txt").read_text(), re.MULTILINE
    )
    return found[1]


class BuildNative(build_py):
    def run(self):
        super().run()
        if self.editable_mode:
            return  # SHOAL_LIBRARY names the library of a build
        if sys.platform != "linux":
            sys.exit('Shoal builds only on Linux. On macOS and Windows, run "docker build -t '
                     'shoal ." in a clone, and see Containers in docs/packages.md.')
        build = os.environ.get("SHOAL_BUILD")
        if not build:
            subprocess.run(["make", "portable"], cwd=ROOT, check=True)
            build = ROOT / "build/release"
        # The build's CMake need not be in the path.
        cache = Path(build, "CMakeCache.txt").read_text()
        cmake = re.search(r"^CMAKE_COMMAND:INTERNAL=(.+)$", cache, re.MULTILINE)[1]
        native = Path(self.build_lib) / "shoal/native"
        shutil.rmtree(native, ignore_errors=True)
        with tempfile.TemporaryDirectory() as stage:
            # All but the models, which are fetched when they are first needed.
            install = [cmake, "--install", build, "--component", "Unspecified", "--strip"]
            subprocess.run([*install, "--prefix", stage], check=True, stdout=subprocess.DEVNULL)
            for files, folder in NATIVE.items():
                (native / folder).mkdir(parents=True)
                for file in Path(stage).glob(files):
                    shutil.copy2(file, native / folder)  # follows links: a wheel has none
        models = native / "share/shoal/models"
        models.mkdir(parents=True)
        shutil.copy2(ROOT / "python/models.json", models)


class AnyPython(bdist_wheel):
    """The library is called by ctypes, so one wheel serves every Python."""

    def get_tag(self):
        return "py3", "none", super().get_tag()[2]


class NativeDistribution(Distribution):
    def has_ext_modules(self):
        return True


setup(
    version=version(),
    distclass=NativeDistribution,
    cmdclass={"build_py": BuildNative, "bdist_wheel": AnyPython},
)
