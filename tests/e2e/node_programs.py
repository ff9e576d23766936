"""Node.js, the TypeScript compiler and the packed client, as the tests of TypeScript use them."""

import functools
import json
import os
import pathlib
import subprocess

from shoald import BIN, scaled

ROOT = pathlib.Path(__file__).parents[2]
PROGRAMS = ROOT / "tests/e2e/typescript"
STRICT = {"strict": True, "noEmit": True, "target": "esnext", "module": "nodenext",
          "allowImportingTsExtensions": True, "types": []}


@functools.cache
def packages(directory):
    """Returns where the pinned packages of a package.json are."""
    built = subprocess.check_output([ROOT / "deps/npm.sh", "build", ROOT / directory], text=True)
    return pathlib.Path(built.strip())


def run(folder, *command, **variables):
    """Returns what the command prints. Node.js, tsc and shoald are on its PATH."""
    tools = packages("typescript")
    path = f"{tools}/node/bin:{tools}/node_modules/.bin:{BIN.resolve()}:{os.environ['PATH']}"
    done = subprocess.run(command, cwd=folder, env={**os.environ, "PATH": path, **variables},
                          text=True, capture_output=True, timeout=scaled(300), check=False)
    assert done.returncode == 0, f"{command}\n{done.stdout}\n{done.stderr}"
    return done.stdout


def type_check(folder, files, **options):
    (folder / "tsconfig.json").write_text(
        json.dumps({"compilerOptions": {**STRICT, **options}, "files": list(map(str, files))}))
    run(folder, "tsc")


def install_client(folder):
    """Makes the empty folder a project that has the client, and returns it."""
    tarball = run(folder, ROOT / "scripts/typescript.sh", folder, SHOAL_BIN_DIR=str(BIN.resolve()))
    (folder / "package.json").write_text('{"type": "module"}')
    run(folder, "npm", "install", "--offline", "--no-audit", "--no-fund", tarball.strip(),
        npm_config_cache=str(folder / ".npm"))
    return folder
