"""The example that asks from Ray. Ray looks for the machine's address and for clouds' accelerators,
so it runs with its server in a network namespace that has only loopback."""

import fcntl
import json
import os
import pathlib
import socket
import struct
import subprocess
import sys

from shoald import ALL_ROLES, Shoald, scaled

E2E = pathlib.Path(__file__).parents[1]
EXAMPLE = E2E.parents[1] / "examples/ray/ask_all.py"
FACTS = {"When do backups run?": ("Backups run every night at three.", "three"),
         "Who keeps the keys?": ("The keys are kept by Miriam.", "Miriam")}
SIOCSIFFLAGS, IFF_UP = 0x8914, 1


def ask_in_namespace(folder):
    with socket.socket() as s:
        fcntl.ioctl(s, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
    (folder / "questions.txt").write_text("\n".join(FACTS))
    with Shoald(folder / "data", roles=ALL_ROLES) as server:
        server.wait_models()
        server.ok("PUT", "/v1/collections/notes", {})
        server.ok("PUT", "/v1/collections/notes/documents", {"documents": [
            {"id": word, "text": text} for text, word in FACTS.values()]})
        subprocess.run([sys.executable, EXAMPLE, "notes", folder / "questions.txt", "--url",
                        f"http://{server.http}"], check=True)


def test_each_question_gets_its_answer(tmp_path):
    env = {name: value for name, value in os.environ.items()
           if name != "RAY_ADDRESS" and not name.lower().endswith("_proxy")}
    run = subprocess.run(
        ["unshare", "--net", *(["--map-root-user"] if os.geteuid() else []), sys.executable,
         __file__, tmp_path], env={**env, "PYTHONPATH": str(E2E), "RAY_USAGE_STATS_ENABLED": "0"},
        stdout=subprocess.PIPE, text=True, timeout=scaled(300), check=True)
    answers = [json.loads(line) for line in run.stdout.splitlines() if line.startswith("{")]
    assert [answer["question"] for answer in answers] == list(FACTS)
    for answer in answers:
        assert FACTS[answer["question"]][1] in answer["answer"]


if __name__ == "__main__":
    ask_in_namespace(pathlib.Path(sys.argv[1]))
