"""The copyright file of a package: DLog's licences, and those of the third-party software that it contains."""

import json
import pathlib
import re
from collections.abc import Iterable

from release import OPENSSL, ROOT, DebianPackage, PackageError, Release, installed, owner_of

COMMON = pathlib.Path("/usr/share/common-licenses")
HEAD = """DLog
Copyright (c) 2026 The DLog authors

You may use DLog under the MIT License, which follows, or under the Apache License 2.0
(/usr/share/common-licenses/Apache-2.0), at your option.

The other sections list the licences of third-party software in this package. Parts from
Debian 12 are unchanged, and `apt-get source NAME=VERSION` fetches their source there.
"""
GCC_RUNTIME = f"""Copyright (C) Free Software Foundation, Inc.
License: {COMMON}/GPL-3, with the GCC Runtime Library Exception 3.1
(https://www.gnu.org/licenses/gcc-exception-3.1.html). The source is at https://gcc.gnu.org.
"""


def compiled_in(release: Release) -> list[DebianPackage]:
    """The libraries of the build that the programs do not load: they are headers, or linked statically."""
    part = re.search(r"^\[build\]$(.*?)^\[", (ROOT / "tools/setup/apt.txt").read_text(), re.MULTILINE | re.DOTALL)[1]
    names = set(re.findall(r"^(\S+-dev)\b", part, re.MULTILINE)) - {"doctest-dev"}
    loaded = {owner_of(file).source for file in release.libraries.values()}
    return sorted(package for package in map(installed, names) if package.source not in loaded)


def of_debian(packages: Iterable[DebianPackage]) -> dict[str, str]:
    files = {f"{one.source}={one.source_version}": f"/usr/share/doc/{one.name}/copyright" for one in sorted(packages)}
    return {f"{name}, from Debian": pathlib.Path(file).read_text() for name, file in files.items()}


def of_duckdb() -> dict[str, str]:
    folder = ROOT / ".cache/licences"
    if not (folder / "LICENSE").exists():
        raise PackageError("DuckDB's licences are missing: run ./dev setup package")
    files = sorted(file for file in folder.rglob("*") if file.name in ("LICENSE", "NOTICES"))
    return {f"DuckDB, {file.relative_to(folder)}": file.read_text(errors="replace") for file in files}


def of_nanoarrow() -> dict[str, str]:
    """nanoarrow's source package has no licence file of its own. Both libraries are under the Apache License 2.0."""
    flatcc = ROOT / ".cache/nanoarrow/flatcc"
    return {
        "Apache Arrow nanoarrow": f"Copyright The Apache Software Foundation\nLicense: {COMMON}/Apache-2.0\n",
        "flatcc, in nanoarrow": (flatcc / "NOTICE").read_text() + (flatcc / "LICENSE").read_text(),
    }


def of_console() -> dict[str, str]:
    found = {}
    for path, package in json.loads((ROOT / "console/package-lock.json").read_text())["packages"].items():
        # esbuild makes the page, and is not in it.
        if not path or package.get("dev") or "esbuild" in path:
            continue
        files = sorted((ROOT / ".cache/console" / path).glob("LICEN[CS]E*"))
        title = f"{path.removeprefix('node_modules/')} {package['version']}, in the console"
        found[title] = files[0].read_text() if files else f"License: {package['license']}\n"
    return found


def copyright_text(release: Release, bundled: Iterable[DebianPackage] = ()) -> str:
    """`bundled` are Debian packages with files in this one. If there are any, the common licences are included."""
    sections = {"DLog, MIT License": (ROOT / "LICENSE-MIT").read_text()}
    sections["USearch"] = (ROOT / ".cache/usearch/LICENSE").read_text()
    sections["OpenSSL 3.5"] = (OPENSSL / "LICENSE.txt").read_text()
    sections["GCC 16's libstdc++ and libgcc"] = GCC_RUNTIME
    sections["Wasmtime"] = (ROOT / ".cache/wasmtime/LICENSE").read_text()
    sections["tantivy and its dependencies"] = (ROOT / ".cache/fulltext/LICENSES").read_text()
    sections["dlog-tunnel and its Go modules"] = release.tunnel.with_suffix(".copyright").read_text()
    for name in ("LICENSE.txt", "NOTICE.txt"):
        sections[f"Apache Arrow, with the SDKs of the clouds, {name}"] = (ROOT / ".cache/arrow" / name).read_text()
    sections |= of_duckdb() | of_nanoarrow() | of_console() | of_debian([*compiled_in(release), *bundled])
    if bundled:
        named = re.findall(rf"{COMMON}/([\w.-]*\w)", HEAD + "".join(sections.values()))
        files = [COMMON / name for name in sorted(set(named))]
        sections |= {str(file): file.read_text() for file in files if file.exists()}
    rule = "=" * 78
    return HEAD + "".join(f"\n{rule}\n{title}\n{rule}\n\n{text.strip()}\n" for title, text in sections.items())
