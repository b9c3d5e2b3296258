"""Checks the console's sources: types (TypeScript), formatting and lint rules (Biome), and file length."""

import pathlib
import subprocess

import tree

FILE_LINES = 300
PACKAGES = pathlib.Path(__file__).resolve().parents[2] / ".cache" / "console" / "node_modules"
PROGRAMS = [
    [PACKAGES / "@typescript/typescript-linux-x64/lib/tsc", "--pretty", "false"],
    [PACKAGES / "@biomejs/cli-linux-x64/biome", "check", "--error-on-warnings", "--reporter=github"],
]


def check(root: pathlib.Path) -> list[str]:
    problems = []
    for file in tree.files(root, ".ts", ".tsx", under="console"):
        if (count := len(tree.lines(root, file)) - 1) > FILE_LINES:
            problems.append(f"{file}: {count} lines, the limit is {FILE_LINES}")
    # TypeScript and editors look for packages beside the sources.
    link = root / "console" / "node_modules"
    if not link.exists():
        link.unlink(missing_ok=True)
        link.symlink_to(PACKAGES)
    for command in PROGRAMS:
        done = subprocess.run(command, cwd=root / "console", capture_output=True, text=True)
        if done.returncode != 0:
            problems += [f"console: {line}" for line in (done.stdout or done.stderr or "failed").splitlines()]
    return problems
