"""Static checks of the source tree: `./dev check`, and the group "checks" of ./test.

Each check is a module in this directory whose `def check(root: Path) -> list[str]` returns one line per problem.
Checks examine only files that git tracks or would track. check_test.py plants a violation for each check.

    check.py [--all | --since COMMIT] [--shard K N] [--root DIR] [NAME...]

Exits with 1 if a check fails, and with 77 if none had anything to examine.
"""

import argparse
import functools
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parent))

import form  # noqa: E402
import layers  # noqa: E402
import lexer  # noqa: E402
import manual  # noqa: E402
import page  # noqa: E402
import paths  # noqa: E402
import private_names  # noqa: E402
import ratchets  # noqa: E402
import retries  # noqa: E402
import modules  # noqa: E402
import tidy  # noqa: E402
import tree  # noqa: E402

CHECKS = {
    "layers": layers.check,
    "ratchets": ratchets.check,
    "retries": retries.check,
    "lexer": lexer.check,
    "modules": modules.check,
    "private_names": private_names.check,
    "paths": paths.check,
    "manual": manual.check,
    "format": form.check,
    "page": page.check,
    "tidy": tidy.check,
}


def main() -> int:
    parser = argparse.ArgumentParser(description="Checks the source.")
    parser.add_argument("names", nargs="*", help="only these: " + " ".join(CHECKS))
    parser.add_argument("--all", action="store_true", help="clang-tidy on all files")
    parser.add_argument("--since", default="HEAD", metavar="COMMIT", help="clang-tidy on the files changed since then")
    parser.add_argument("--shard", type=int, nargs=2, default=(1, 1), metavar=("K", "N"),
                        help="clang-tidy on part K of N of the units")
    parser.add_argument("--root", type=pathlib.Path, default=pathlib.Path(__file__).parents[2])
    parser.add_argument("--list", action="store_true", help="print the names of the checks")
    options = parser.parse_args()
    if options.list:
        print(*CHECKS)
        return 0
    if not tree.files(options.root, ".cc", ".h"):
        sys.exit(f"check: git lists no source file in {options.root}, so no check could fail")
    since = None if options.all else options.since
    checks = CHECKS | {"tidy": functools.partial(tidy.check, since=since, shard=options.shard)}

    results = []
    for name in options.names or checks:
        started = time.monotonic()
        try:
            problems = checks[name](options.root)
        except tree.NothingToCheck as reason:
            print(f"check {name}: skipped, {reason}")
            continue
        for problem in problems:
            print(f"{name}: {problem}")
        results.append(problems)
        verdict = f"{len(problems)} problems" if problems else "ok"
        print(f"check {name}: {verdict} ({time.monotonic() - started:.1f} s)", flush=True)
    return 1 if any(results) else 0 if results else 77


if __name__ == "__main__":
    sys.exit(main())
