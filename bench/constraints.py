"""slm/schema beside llguidance: the schemas that each accepts, and llguidance on calls of tools.

    cmake --build --preset release --target bench_grammar
    $(deps/venv.sh build bench/requirements.txt)/bin/python bench/constraints.py DIR

DIR is the folder data of https://github.com/guidance-ai/jsonschemabench.

Both get every schema of JSONSchemaBench, without blanks. A schema is accepted if it becomes a
grammar and no keyword is skipped. llguidance also refuses each "format" that it does not know, so
it is counted a second time without those.

For tools, llama.cpp makes a grammar of a small template in each of three formats, and llguidance's
own converter translates that. llguidance then follows a valid call with one long string, byte by
byte: with its limits, and without them.
"""

import argparse
import json
import subprocess
import time
from collections import Counter
from pathlib import Path
from typing import Any

import llguidance
from common import ROOT, say
from llguidance import LLMatcher, LLParserLimits, LLTokenizer, TokenizerWrapper
from llguidance.gbnf_to_lark import gbnf_to_lark

TEXT = "a line of\n" * 250
TOOLS = [{"type": "function", "function": {"name": "write", "description": "", "parameters": {
    "type": "object", "properties": {"text": {"type": "string"}}, "required": ["text"]}}}]
TEMPLATE = ("{% for t in tools %}{{ t.function.name }}{% endfor %}{% for m in messages %}"
            "<|im_start|>{{ m.role }}\n{{ m.content }}{% for c in m.tool_calls %}CALL{% endfor %}"
            "<|im_end|>{% endfor %}{% if add_generation_prompt %}<|im_start|>assistant\n"
            "{% endif %}")
# How the template writes a call, and a call in that format.
FORMATS = {
    "JSON": (
        ('<call>{"name": "{{ c.function.name }}", '
         '"arguments": {{ c.function.arguments | tojson }}}</call>'),
        f'<call>{{"name": "write", "arguments": {json.dumps({"text": TEXT})}}}</call>'),
    "Qwen3-Coder": (
        ("<tool_call>\n<function={{ c.function.name }}>\n"
         "{% for k, v in c.function.arguments | items %}<parameter={{ k }}>\n{{ v }}\n"
         "</parameter>\n{% endfor %}</function>\n</tool_call>"),
        (f"<tool_call>\n<function=write>\n<parameter=text>\n{TEXT}\n</parameter>\n"
         "</function>\n</tool_call>")),
    "Gemma 4": (
        "{{ '<|tool_call>call:' }}{{ c.function.name }}{{ c.function.arguments }}<tool_call|>",
        f'<|tool_call>call:write{{text:<|"|>{TEXT}<|"|>}}<tool_call|>'),
}


class Bytes:
    """A tokenizer with a token for each byte."""

    tokens = (*(bytes([byte]) for byte in range(256)), b"</s>")
    eos_token_id = 256
    bos_token_id = None
    special_token_ids = (256,)

    def __call__(self, text: bytes) -> list[int]:
        return list(text)


def accepts(schema: dict[str, Any], lenient: bool) -> bool:
    grammar = {"grammars": [{"json_schema": schema | {"x-guidance": {"lenient": lenient}}}]}
    failed, warnings = LLMatcher.validate_grammar_with_warnings(json.dumps(grammar))
    return not failed and all(warning.startswith("Unknown format") for warning in warnings)


def count_schemas(program: Path, folder: Path) -> None:
    total: Counter[str] = Counter()
    for subset in sorted(folder.iterdir()):
        schemas = [json.loads(path.read_bytes()) for path in sorted(subset.glob("*.json"))]
        lines = "".join(json.dumps(schema, separators=(",", ":")) + "\n" for schema in schemas)
        verdicts = subprocess.check_output([program], input=lines, text=True).split()
        counts: Counter[str] = Counter()
        for schema, verdict in zip(schemas, verdicts, strict=True):
            ours, theirs = verdict == "accepted", accepts(schema, lenient=False)
            formatless = theirs or accepts(schema, lenient=True)
            counts.update({"schemas": 1, "Shoal": int(ours), "llguidance": int(theirs),
                           "without unknown formats": int(formatless),
                           "then only Shoal": int(ours and not formatless),
                           "then only llguidance": int(formatless and not ours)})
        say(f"{subset.name}: {dict(counts)}")
        total.update(counts)
    say(f"all: {dict(total)}")


def follow(grammar: str, call: bytes, limits: LLParserLimits) -> str:
    matcher = LLMatcher(LLTokenizer(TokenizerWrapper(Bytes())), grammar, log_level=0, limits=limits)
    begun = time.process_time()
    for at, byte in enumerate(call):
        if not (matcher.compute_logit_bias()[byte] and matcher.consume_token(byte)):
            return f"fails at byte {at} of {len(call)}: {matcher.get_error().split(';')[0]}"
    outcome = "passes" if matcher.is_accepting() else "cannot end"
    return f"{outcome} in {time.process_time() - begun:.2f} CPU s"


def follow_calls(program: Path) -> None:
    lifted = LLParserLimits(max_items_in_row=10**9, step_max_items=10**9)
    for name, (written, call) in FORMATS.items():
        rules = subprocess.check_output(
            [program, TEMPLATE.replace("CALL", written), json.dumps(TOOLS)], text=True)
        grammar = LLMatcher.grammar_from_lark(gbnf_to_lark(rules))
        say(f"{name}: {follow(grammar, call.encode(), LLParserLimits())}")
        say(f"{name}, without limits: {follow(grammar, call.encode(), lifted)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, default=ROOT / "build/release/bench/bench_grammar")
    parser.add_argument("schemas", type=Path, metavar="DIR")
    args = parser.parse_args()
    say(llguidance.get_version())
    count_schemas(args.program, args.schemas)
    follow_calls(args.program)


if __name__ == "__main__":
    main()
