#!/usr/bin/env python3
"""Plants one violation at a time in a small tree and sees that the checks find it, and only it."""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tree import FIRST_LINTED

SCRIPTS = Path(__file__).resolve().parent
REQUESTS = "base/point/shard_request.h"


def ours(name: str) -> str:
    """A file of the project; what it includes is not in the small tree."""
    lines = (SCRIPTS.parent / name).read_text(encoding="utf-8").splitlines(keepends=True)
    return "".join(line for line in lines if not line.startswith('#include "'))


# A tree that all checks accept. Every case below changes one file of it.
CLEAN = {
    **{name: ours(name)
       for name in (REQUESTS, "base/point/scalar.h", "wire/message.c", "query/info_json.c")},
    "base/err.h": "int err_set(int code);\nint err__pack(int code);\n",
    "base/err.c": '#include "base/err.h"\n\nint err_set(int code)\n{\n    return code;\n}\n',
    "base/mem.c": "#include <stdlib.h>\n\nvoid mem_free(void *p)\n{\n    free(p);\n}\n",
    "extract/child.c": "void f(void)\n{\n    poll(&fd, 1, 0);\n    waitpid(pid, &s, WNOHANG);\n}\n",
    "index/flat.c": '#include "base/err.h"\n#include <faiss/c_api/Index_c.h>\n',
    "query/plan/plan.h": "struct plan;\n",
    "shard/shard.h": "struct shard;\n",
    "client/embedded_open.c": '#include "shard/shard.h"\n',
    "client/cli/help.h": "struct help;\n",
    "client/cli/main_shoal.c": "static int code = 0;\nint main(void)\n{\n    return code;\n}\n",
    "server/front/http/rest.h": "struct rest;\n",
    "rag/front/openai/chat.h": "struct chat;\n",
    "tests/base/test_err.c": "#include <cmocka.h>\n",
}

LAYERS = "check_layers.py"
STYLE = "check_style.py"
MESSAGES = "check_messages.py"
# (check that must speak, file, its text, a part of what must be said)
CASES = [
    (LAYERS, "base/err.c", '#include "query/plan/plan.h"\n',
     "base/err.c:1: base/ may not see query/"),
    (LAYERS, "client/open.c", '\n#include "shard/shard.h"\n', "client/open.c:2: client/ may not"),
    (LAYERS, "client/cli/core/table.c", '#include "client/cli/help.h"\n',
     "client/cli/core may not see client/cli/"),
    (LAYERS, "client/open.c", '#include "client/cli/help.h"\n', "no library may see it"),
    (LAYERS, "client/cli/main_shoal.c", "int cli_fail(void)\n{\n}\n", "a program's main file"),
    (LAYERS, "index/flat.c", '#include "flat.h"\n', "write it from the root"),
    (LAYERS, "shard/shard.c", "#include <faiss/Index.h>\n", "belongs to index/"),
    (LAYERS, "server/front/http/rest.c", "#  include <lmdb.h>\n", "belongs to shard/"),
    (LAYERS, "server/node/node.c", '#include "server/front/http/rest.h"\n',
     "may not see server/front"),
    (LAYERS, "server/front/qdrant/take.c", '#include "rag/front/openai/chat.h"\n',
     "server/ may not see rag/"),
    (LAYERS, "index/flat.c", "int f(void)\n{\n    return err__pack(1);\n}\n", "base/'s own"),
    (STYLE, "base/err.c", "int f(char *a)\n{\n    return atoi(a);\n}\n", "base/err.c:3: atoi()"),
    (STYLE, "index/flat.c", "void f(void)\n{\n    free(0);\n}\n", "outside base/mem.c"),
    (STYLE, "tests/base/test_err.c", "int f(void)\n{\n    usleep(5);\n}\n", "waits for time"),
    *((STYLE, "rag/ingest/run.c", f"void f(void)\n{{\n    {call};\n}}\n", "keeps a request's slot")
      for call in ("poll(&fd, 1, 20)", "(void)waitpid(pid, NULL, 0)", "poll(fds, len, -1)")),
    *((STYLE, "base/err.c", f"int f(void)\n{{\n    TRY(g());\n    {older}\n}}\n",
       "base/err.c:4: two error idioms")
      for older in ("rc = rc == SHOAL_OK ? h() : rc;", "if (rc == SHOAL_OK) { rc = h(); }",
                    "if (rc != SHOAL_OK) { return rc; }", "return rc == SHOAL_OK ? h() : rc;",
                    "while (rc == SHOAL_OK) { rc = h(); }", "goto done;")),
    (STYLE, "base/err.c", "/* " + "x" * 100 + " */\n", "line of 106 columns"),
    (STYLE, "base/err.c", "int a; \n", "blanks at the end"),
    (STYLE, "shard/shard.c", "struct plan {\n    int a;\n};\nenum plan {\n    B\n};\n",
     "shard/shard.c:4: plan is also a type in shard/shard.c"),
    (STYLE, "docs/a.md", "see /" + "home/me/notes\n", "a path of one machine"),
    (STYLE, "docs/a.md", "from pypi" + ".org\n", "registry"),
    (MESSAGES, REQUESTS, ours(REQUESTS).replace("bool exact;", "bool exact, newer;"),
     "search.params.newer of struct shard_request is not sent"),
    (MESSAGES, "wire/message.c",
     ours("wire/message.c").replace("FIELD(written.changed, UINT64_MAX),", ""),
     "written.changed of struct shard_answer is not sent"),
]
ACCEPTED = [
    ("base/err.c", "int f(void)\n{\n    TRY(g());\n}\nint h(void)\n{\n    goto done;\n}\n"),
    ("base/err.c", "/* atoi(a) and malloc(1) in a comment */\nconst char *s = \"free(p)\";\n"),
    ("index/flat.c", "void f(struct ops *o)\n{\n    o->free(0);\n    list_free(0);\n}\n"),
    ("base/err.c", "void f(char *a)\n{\n    atoi(a); /* style: digits checked above */\n}\n"),
    ("base/err.c", "int f(void)\n{\n" + "    g();\n" * 70 + "}\n"),
]


def run(check: str, root: Path) -> tuple[int, str]:
    command = [sys.executable, str(root / "scripts" / check)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


def with_tree(change: tuple[str, str] | None, see) -> None:
    with tempfile.TemporaryDirectory() as scratch:
        root = Path(scratch)
        subprocess.run(["git", "init", "-q", root], check=True)
        git = ["git", "-C", scratch, "-c", "user.name=test", "-c", "user.email=test@example.com"]
        subprocess.run([*git, "commit", "-q", "--allow-empty", "-m", "empty"], check=True)
        subprocess.run([*git, "tag", FIRST_LINTED], check=True)  # All files count as new.
        (root / "scripts").mkdir()
        for name in (LAYERS, STYLE, MESSAGES, "tree.py"):
            shutil.copy2(SCRIPTS / name, root / "scripts")
        for name, text in {**CLEAN, **dict([change] if change else [])}.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        see(root)


def main() -> int:
    failures = []

    def expect_clean(root: Path) -> None:
        for check in (LAYERS, STYLE, MESSAGES):
            code, text = run(check, root)
            if code != 0:
                failures.append(f"{check} refuses an accepted tree:\n{text}")

    with_tree(None, expect_clean)
    for change in ACCEPTED:
        with_tree(change, expect_clean)
    for check, name, text, said in CASES:
        def expect_refused(root: Path) -> None:
            code, output = run(check, root)
            if code == 0 or said not in output or " 1 problems" not in output:
                failures.append(f"{check} on {name}: expected '{said}' alone, got:\n{output}")

        with_tree((name, text), expect_refused)
    for failure in failures:
        print(failure)
    print(f"checks: {len(CASES) + len(ACCEPTED) + 1} cases, {len(failures)} failures")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
