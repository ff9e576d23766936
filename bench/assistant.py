#!/usr/bin/env python3
"""Counts the characters that an assistant reads for a task, with Shoal's tools or with a shell.

    bench/assistant.py tools FOLDER                     the instructions and the list of tools
    bench/assistant.py mcp TASK FOLDER TOOL [JSON]      one call of a tool
    bench/assistant.py shell TASK FOLDER COMMAND        one command, run in the folder
    bench/assistant.py summary

Each prints what the assistant gets, errors too, and adds its length to the log. Index the folder
first. The summary keeps `tools` apart, since an assistant reads that once for all its tasks.
"""

import argparse
import json
import statistics
import subprocess
from collections import Counter
from pathlib import Path
from typing import Any

BUILD = Path(__file__).resolve().parents[1] / "build"


def request(args: argparse.Namespace, method: str, **params: object) -> Any:
    """Returns the result of one message to `shoal mcp`, or its error."""
    line = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
    command = [args.shoal, "mcp", args.folder.resolve()]
    reply = json.loads(subprocess.check_output(command, input=line + "\n", text=True))
    return reply.get("result") or reply["error"]


def read(args: argparse.Namespace) -> str:
    if args.side == "shell":
        done = subprocess.run(
            ["bash", "-c", args.command],
            cwd=args.folder,
            check=False,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )
        return done.stdout.decode(errors="replace")
    if args.side == "mcp":
        result = request(args, "tools/call", name=args.tool, arguments=json.loads(args.arguments))
        return result.get("message") or "\n".join(part["text"] for part in result["content"])
    lines = [request(args, "initialize", protocolVersion="2025-11-25")["instructions"]]
    for tool in request(args, "tools/list")["tools"]:
        schema = json.dumps(tool["inputSchema"], separators=(",", ":"))
        lines.append(f"{tool['name']}: {tool['description']} {schema}")
    return "\n".join(lines)


def summarize(log: Path) -> None:
    rows = [json.loads(line) for line in log.read_text().splitlines()]
    calls = Counter((row["task"], row["side"]) for row in rows)
    chars: Counter[tuple[str, str]] = Counter()
    for row in rows:
        chars[row["task"], row["side"]] += row["characters"]
    tasks = list(dict.fromkeys(task for task, side in calls if side != "tools"))
    print("| task | calls | characters | commands | characters |\n|---|---|---|---|---|")
    for task in tasks:
        print("|", task, *(f"| {calls[task, s]} | {chars[task, s]}" for s in ("mcp", "shell")), "|")
    pairs = [
        (chars[t, "mcp"], chars[t, "shell"]) for t in tasks if calls[t, "mcp"] and calls[t, "shell"]
    ]
    if pairs:
        ours, theirs = sum(a for a, _ in pairs), sum(b for _, b in pairs)
        median = statistics.median(a / max(b, 1) for a, b in pairs)
        print(f"\n{len(pairs)} tasks on both sides: {ours} to {theirs} characters")
        print(f"ratio of the sums {ours / max(theirs, 1):.2f}, median ratio {median:.2f}")
    if calls["", "tools"]:
        print(f"instructions and tools, once: {chars['', 'tools'] // calls['', 'tools']}")


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--shoal", default=BUILD / "bin/shoal")
    parser.add_argument("--log", type=Path, default=BUILD / "assistant.jsonl")
    sides = parser.add_subparsers(dest="side", required=True)
    sides.add_parser("summary")
    tools, mcp, shell = (sides.add_parser(name) for name in ("tools", "mcp", "shell"))
    tools.set_defaults(task="")
    for side in (mcp, shell):
        side.add_argument("task")
    for side in (tools, mcp, shell):
        side.add_argument("folder", type=Path)
    mcp.add_argument("tool")
    mcp.add_argument("arguments", nargs="?", default="{}")
    shell.add_argument("command")
    args = parser.parse_args()
    if args.side == "summary":
        summarize(args.log)
        return
    text = read(args)
    print(text.removesuffix("\n"))
    with args.log.open("a") as log:
        print(json.dumps({**vars(args), "characters": len(text)}, default=str), file=log)


if __name__ == "__main__":
    main()
