"""Creates packages from a finished build, and SHA256SUMS for them. Called by ./dev package.

The output is reproducible from the same programs, tree and Debian packages. It needs neither a daemon nor root.
"""

import argparse
import hashlib
import os
import pathlib
import sys
import tempfile

import deb
import image
import tarball
from release import ROOT, PackageError, Release

KINDS = {"deb": deb.make, "tarball": tarball.make, "image": image.make}
BUILD = pathlib.Path(os.environ.get("DLOG_BUILD", ROOT / "build"))


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev package",
                                     description="Builds packages. See docs/guides/cluster/install.md.")
    parser.add_argument("kinds", nargs="*", metavar="KIND", help="only these: " + " ".join(KINDS))
    parser.add_argument(
        "--from", dest="build", type=pathlib.Path, default=BUILD / "release", metavar="DIR",
        help="use the programs in this directory instead of building them",
    )
    parser.add_argument(
        "--to", type=pathlib.Path, default=BUILD / "packages", metavar="DIR",
        help="output directory (default: build/packages)",
    )
    parser.add_argument("--fast", action="store_true", help="use faster, weaker compression")
    options = parser.parse_args()
    if unknown := [kind for kind in options.kinds if kind not in KINDS]:
        parser.error(f"unknown kind {unknown[0]}; expected one of: {' '.join(KINDS)}")
    if not os.environ.get("SOURCE_DATE_EPOCH", "").isdecimal() and os.environ.get("SOURCE_DATE_EPOCH"):
        parser.error("SOURCE_DATE_EPOCH is not a number of seconds")
    return options


def write(file: pathlib.Path, content: bytes) -> None:
    """Writes atomically, so that a full disk leaves no partial package."""
    unfinished = file.with_name(f".{file.name}.new")
    try:
        unfinished.write_bytes(content)
        unfinished.rename(file)
    finally:
        unfinished.unlink(missing_ok=True)


def make_packages(options: argparse.Namespace) -> None:
    sums = ""
    with tempfile.TemporaryDirectory(prefix="dlog-package-") as scratch:
        release = Release(options.build.resolve(), pathlib.Path(scratch), options.fast)
        options.to.mkdir(parents=True, exist_ok=True)
        for kind in dict.fromkeys(options.kinds or KINDS):
            name, content = KINDS[kind](release)
            write(options.to / name, content)
            sums += f"{hashlib.sha256(content).hexdigest()}  {name}\n"
            print(f"{options.to / name}  {len(content) / 1e6:.0f} MB", flush=True)
    write(options.to / "SHA256SUMS", sums.encode())


def main() -> int:
    try:
        make_packages(parse_arguments())
    except (PackageError, OSError) as error:
        print(f"dev package: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
