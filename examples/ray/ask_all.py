"""Asks a collection a batch of questions from Ray, and prints a line of JSON for each, in order.

    pip install ray
    python examples/ray/ask_all.py notes questions.txt > answers.jsonl

The file has one question on each line. SHOAL_API_KEY is sent if it is set. With RAY_ADDRESS the
tasks run in that cluster, and otherwise in one on this machine. The exit code is 1 if any failed.
"""

import argparse
import collections
import json
import os
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path
from typing import Any

import ray

ATTEMPTS = 6
TIMEOUT_S = 300


def ask(url: str, key: str, question: str) -> dict[str, Any]:
    """Repeats what a rate limit or a server that is scaling up has refused."""
    request = urllib.request.Request(url, data=json.dumps({"question": question}).encode(),
                                     headers={"Content-Type": "application/json", "api-key": key})
    error, pause_s = "", 0.0
    for attempt in range(ATTEMPTS):
        time.sleep(pause_s)
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT_S) as reply:
                return {"question": question, **json.load(reply)["result"]}
        except urllib.error.HTTPError as refusal:
            error = f"{refusal.code}: {refusal.read().decode(errors='replace')}"
            if refusal.code not in (429, 503):
                break
            pause_s = float(refusal.headers.get("Retry-After", 2**attempt))
        except OSError as failure:
            error, pause_s = str(failure), 2**attempt
    return {"question": question, "error": error}


def main() -> int:
    parser = argparse.ArgumentParser(description="Asks a batch of questions from Ray.")
    parser.add_argument("collection")
    parser.add_argument("questions", type=Path)
    parser.add_argument("--url", default="http://127.0.0.1:6333")
    parser.add_argument("--at-once", type=int, default=8, help="questions under way, at most")
    args = parser.parse_args()
    url = f"{args.url}/v1/collections/{urllib.parse.quote(args.collection, safe='')}/ask"
    key = os.environ.get("SHOAL_API_KEY", "")
    questions = collections.deque(filter(str.strip, args.questions.read_text().splitlines()))

    os.environ.setdefault("RAY_USAGE_STATS_ENABLED", "0")
    if "RAY_ADDRESS" in os.environ:
        ray.init()
    else:
        ray.init(address="local", include_dashboard=False, _node_ip_address="127.0.0.1")
    task = ray.remote(num_cpus=0)(ask)  # A task only waits; Shoal's workers compute.
    pending: collections.deque[Any] = collections.deque()
    failed = 0
    while questions or pending:
        while questions and len(pending) < max(1, args.at_once):
            pending.append(task.remote(url, key, questions.popleft()))
        answer = ray.get(pending.popleft())
        failed += "error" in answer
        print(json.dumps(answer), flush=True)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
