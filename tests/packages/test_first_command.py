"""The README's first command, from a clean clone of the last commit with an empty cache, through
the redirecting hub. Each case compiles everything, which takes about 15 minutes on two cores."""

import json
import os
import re
import shutil
import ssl
import subprocess
from pathlib import Path

import roots
from hub_mirror import PINNED, Mirror
from python_package import ROOT

# Bash prints the CPU time of the whole command in the end. The second question meets the process
# that the quick build has started. `make` fetches the models that no question has needed.
SCRIPT = """
unset MAKELEVEL MAKEFLAGS MFLAGS # of a make that runs this test
git -c safe.directory='*' clone -q "$1" shoal
cd shoal
make ask
times
if grep 'this build of Shoal lacks' "${XDG_DATA_HOME:-$HOME/.local/share}/shoal/folders/log"; then
    exit 1
fi
make ask FOLDER=/usr/share/common-licenses Q="When was version 2.0 of the Apache License published?"
build/bin/shoal --json model list >../models-first.json
build/bin/shoal ask /usr/share/common-licenses "Who publishes the GNU General Public License?" >&2
make >../again.log 2>&1
build/bin/shoal --json model list >../models.json
cp build/release/compile_commands.json ..
"""
# libcurl4-gnutls-dev conflicts with the package that deps/packages.txt names for libcurl.
ON_A_USED_MACHINE = f"""
apt-get update -qq
apt-get install -y -qq --no-install-recommends libcurl4-gnutls-dev >/dev/null
echo "deb [trusted=yes] file:/gone ./" >/etc/apt/sources.list.d/gone.list
if apt-get update -qq; then exit 1; fi
installed() {{ dpkg-query -W -f '${{db:Status-Status}} ${{Package}}\\n' | grep ^installed | sort; }}
installed >/srv/before
{SCRIPT}
installed | comm -23 /srv/before - >/srv/removed
"""
AS_USER = ["setpriv", "--reuid=1000", "--regid=1000", "--clear-groups"]
CERTIFICATES = "/srv/certificates.pem"
TRUSTING = ("SSL_CERT_FILE", "CURL_CA_BUNDLE", "PIP_CERT", "CARGO_HTTP_CAINFO", "CONDA_SSL_VERIFY",
            "MAMBA_SSL_VERIFY", "REQUESTS_CA_BUNDLE")  # fmt: skip


def fetched(listing):
    return {model["source"] for model in json.loads(listing.read_text()) if model["path"]}


def check(printed, home, hub):
    print(printed)
    assert re.search(r"three replicas.*\[1\] .*docs/concepts\.md", printed, re.DOTALL)
    assert re.search(r"January 2004.*\[1\] .*Apache-2\.0", printed, re.DOTALL)
    assert "HuggingFaceTB/SmolLM2-360M-Instruct" not in fetched(home / "models-first.json")
    assert fetched(home / "models.json") == set(PINNED)
    assert len(hub.storage_asked) >= len(PINNED)
    assert "ninja: no work to do.\n" in (home / "again.log").read_text()
    for command in json.loads((home / "compile_commands.json").read_text()):
        if re.search(r"/(index|slm/kernel)/\w+\.c$", command["file"]):
            assert re.findall(r" -O\d", command["command"])[-1] == " -O3"


def in_debian(release, folder, hub, *prefix, script=SCRIPT):
    """The system has git, make, Rust and micromamba, and nothing else that the build needs."""
    clone = folder / "given"
    subprocess.run(["git", "clone", "-q", "--bare", ROOT, clone], check=True)
    system = roots.System(roots.debian(release, "git", "make", "ca-certificates"), folder, clone)
    system.write(CERTIFICATES, Path(ssl.get_default_verify_paths().cafile).read_bytes())
    home = folder / "changes/srv"
    system.copy(roots.rust(), "/opt/rust")
    (folder / "changes/usr/bin").mkdir(parents=True)
    shutil.copy(roots.micromamba(), folder / "changes/usr/bin")
    if prefix:
        for owned in home, clone:
            os.chown(owned, 1000, 1000)
    variables = dict.fromkeys(TRUSTING, CERTIFICATES) | {"HF_ENDPOINT": hub.url}
    variables["PATH"] = "/opt/rust/bin:/usr/sbin:/usr/bin:/sbin:/bin"
    return system.run(*prefix, "bash", "-ec", script, "-", "/given", **variables), home


def test_this_system(tmp_path):
    with Mirror() as hub:
        env = {"HF_ENDPOINT": hub.url, "SHOAL_CACHE": str(tmp_path / "cache")}
        env |= {"XDG_DATA_HOME": str(tmp_path / "data"), "SHOALD_EXIT_AFTER": "1ms"}
        command = ["bash", "-ec", SCRIPT, "-", ROOT]
        printed = subprocess.check_output(command, cwd=tmp_path, env=os.environ | env, text=True)
        check(printed, tmp_path, hub)


def test_debian_11_with_the_tools_of_conda_forge(tmp_path):
    with Mirror() as hub:
        check(*in_debian("bullseye", tmp_path, hub), hub)


def test_debian_13_with_a_dead_source_a_conflicting_package_and_a_lost_commit(tmp_path):
    with Mirror() as hub:
        hub.gone = {PINNED["ibm-granite/granite-embedding-97m-multilingual-r2"]}
        printed, home = in_debian("trixie", tmp_path, hub, script=ON_A_USED_MACHINE)
        check(printed, home, hub)
    assert "libcurl4-gnutls-dev" in (home / "before").read_text()
    assert (home / "removed").read_text() == ""


def test_without_root(tmp_path):
    with Mirror() as hub:
        check(*in_debian("bullseye", tmp_path, hub, *AS_USER), hub)
