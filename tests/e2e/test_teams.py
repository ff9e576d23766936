"""Runs the commands of docs/teams.md, with real models and the issuer of issuer.py."""

import os
import pathlib
import re
import subprocess

import pytest
from issuer import Issuer
from shoald import ALL_ROLES, BIN, MODELS, QUICK_VECTORS, Shoald, scaled, until
from test_docs import FENCE, ROOT, pattern

# The guide's server does not end. This stands in for it, and tells how it was called.
STAND_IN = 'shoald() { printf "%s\\n" --api-key "$SHOALD_API_KEY" "$@"; }\n'
# A language model would only word what these find, and take most of the time.
KINDS = {"embedder", "reranker", "reader", "entailment"}
FACT = re.compile(r"\d+ percent|\w+\.txt")


@pytest.mark.skipif(not MODELS.is_dir(), reason="the build has no models")
def test_the_guide_prints_what_it_shows(tmp_path: pathlib.Path) -> None:
    (_, drive), (_, start), *steps = FENCE.findall((ROOT / "docs/teams.md").read_text())
    env = {**os.environ, "PATH": f"{BIN.resolve()}:{os.environ['PATH']}", "HOME": str(tmp_path),
           "DRIVE": str(tmp_path / "drive"), "KEY": "operators-key"}

    def run(commands: str) -> str:
        done = subprocess.run(["bash", "-euc", commands], cwd=tmp_path, env=env, text=True,
                              capture_output=True, check=False, timeout=scaled(120))
        assert done.returncode == 0, f"{commands}\n{done.stdout}\n{done.stderr}"
        return done.stdout

    def is_ready(server: Shoald) -> bool:
        status = server.ok("GET", "/v1/status", headers={"api-key": env["KEY"]})
        return status["issuers"][0]["keys"] and {m["kind"] for m in status["models"]} == KINDS

    with Issuer(tmp_path) as issuer:
        env |= {"ISSUER": issuer.url, "ADA": issuer.token(sub="ada", groups=["staff", "sales"]),
                "BOB": issuer.token(sub="bob", groups=["staff", "support"])}
        printed = run(drive)
        args = [*run(STAND_IN + start).splitlines(), *QUICK_VECTORS]
        with Shoald(tmp_path / "data", roles=ALL_ROLES, args=args, kinds=KINDS) as server:
            until(lambda: is_ready(server), [server])
            env["SHOALC_URL"] = server.nng.replace("tcp", "shoal")
            for language, text in steps:
                if language == "sh":
                    printed = run(text)
                    continue
                assert re.fullmatch(pattern(text), printed, re.DOTALL), printed
                assert set(FACT.findall(printed)) == set(FACT.findall(text))  # Nothing else shows.
    assert [language for language, _ in steps].count("text") == 4
