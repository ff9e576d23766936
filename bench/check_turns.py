"""Measures which turns of a chat get a mark from the answer check (docs/reference/answers.md).

The turns are model-written, and a mock provider replays their last replies. In the files of turns/,
"@ KIND FOLDER" begins a turn about a folder of turns/documents, and ">" a message of the user.
Turns of the kinds talk, draft and format should get no mark, and the invented ones should.
"""

import argparse
import re
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from check_replies import checking_server

sys.path.append(str(Path(__file__).parents[1] / "tests" / "e2e"))
from provider import chunk, stream  # type: ignore[import-not-found]

TURNS = Path(__file__).parent / "turns"


def turns(path: Path) -> Iterator[tuple[str, str, list[dict[str, str]]]]:
    for turn in re.split(r"^@ ", path.read_text(), flags=re.MULTILINE)[1:]:
        head, *parts = re.split(r"^> (.*)\n", turn, flags=re.MULTILINE)
        kind, folder = head.split()
        roles = ("user", "assistant")
        yield (
            kind,
            folder,
            [{"role": roles[i % 2], "content": t.strip()} for i, t in enumerate(parts)],
        )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tuning", action="store_true", help="ask the tuning turns, and show all")
    parser.add_argument("--build", type=Path, default=Path("build"))
    args = parser.parse_args()
    counts: Counter[str] = Counter()
    with checking_server(args.build) as (server, provider):
        for path in sorted(TURNS.glob("documents/*/*.md")):
            document = {"id": path.name, "text": path.read_text(), "type": "text/markdown"}
            collection = f"/v1/collections/{path.parent.name}"
            server.call("PUT", collection, {})
            server.call("PUT", f"{collection}/documents", {"documents": [document]})
        for kind, folder, messages in turns(
            TURNS / ("tuning.txt" if args.tuning else "held_out.txt")
        ):
            reply = messages.pop()["content"]
            said = stream(chunk(content=reply), chunk("stop"), b"data: [DONE]\n\n")
            provider.plan("chat/completions", said, said, said)
            body = {"messages": messages, "effort": "thorough"}
            answer = server.call("POST", f"/v1/collections/{folder}/ask?trace=true", body)
            marks = {s["mark"] for s in answer["sentences"]} - {"supported", "calculated"}
            is_marked = bool(marks) or not answer["generated"]
            counts[f"{kind} turns"] += 1
            counts[f"{kind} turns marked or withheld"] += is_marked
            if args.tuning:
                print(f"@ {kind}, marked: {is_marked}: {messages[-1]['content']}")
                print(*(t["detail"] for t in answer["trace"] if "claim: " in t["detail"]), sep="\n")
    for name, count in sorted(counts.items()):
        print(f"{name}: {count}")


if __name__ == "__main__":
    main()
