"""Realistic requests compile against the types that openapi-typescript makes of /openapi.json."""

import json
import shutil

from node_programs import PROGRAMS, packages, run, type_check
from shoald import Shoald


def test_requests_compile_and_wrong_ones_do_not(tmp_path):
    with Shoald(tmp_path / "data") as server:
        (tmp_path / "openapi.json").write_text(json.dumps(server.ok("GET", "/openapi.json")))
    generator = packages("tests/e2e/clients/openapi_js") / "node_modules/.bin/openapi-typescript"
    run(tmp_path, generator, "openapi.json", "--output", "openapi.ts")
    shutil.copy(PROGRAMS / "openapi_requests.ts", tmp_path)
    type_check(tmp_path, ["openapi_requests.ts"], lib=["es2024"])
