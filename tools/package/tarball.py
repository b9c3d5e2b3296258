"""The tarball for any Linux on x86-64. It uses no system library, and runs wherever it is unpacked.

    bin/dlog                          a link to the launcher
    lib/dlog/dlog, dlog-*             launchers (launcher.c)
    lib/dlog/dlog-tunnel              a static program, which needs no launcher
    lib/dlog/dlog-loader              glibc's loader; daemon/executable.cc knows this name
    lib/dlog/names/dlog, dlog-*       links to the loader, which give the processes their names
    lib/dlog/bundled/                 the programs and their libraries
    lib/dlog/libwasmtime-*.so         opened beside the loader (wasm/library.cc)
    lib/dlog/libdlog_fulltext.so      likewise (search/fulltext/library.cc)
    lib/dlog/locale/                  UTF-8 for the SQL shell
"""

import pathlib

import licences
from files import PROGRAM, Files
from release import DEPLOY, LOADER, Release, output_of, owner_of

LOCALE = pathlib.Path("/usr/lib/locale/C.utf8/LC_CTYPE")


def launcher(release: Release) -> bytes:
    program = release.scratch / "launcher"
    options = ["-std=c23", "-D_GNU_SOURCE", "-O2", "-Wall", "-Wextra", "-Werror", "-fstack-protector-strong"]
    linking = ["-fPIE", "-static-pie", "-s"]
    output_of("gcc", *options, *linking, "-o", program, "launcher.c", folder=pathlib.Path(__file__).parent)
    return program.read_bytes()


def make(release: Release) -> tuple[str, bytes]:
    files = Files()
    files.link("bin/dlog", "../lib/dlog/dlog")
    start = launcher(release)
    for program in (release.dlog, *release.children):
        files.add(f"lib/dlog/{program.name}", start, PROGRAM)
        files.link(f"lib/dlog/names/{program.name}", "../dlog-loader")
        files.add(f"lib/dlog/bundled/{program.name}", program)
    files.add("lib/dlog/dlog-tunnel", release.tunnel, PROGRAM)
    for library in (release.duckdb, *release.arrow):
        files.add(f"lib/dlog/bundled/{library.name}", library)
    for library in release.components:
        files.add(f"lib/dlog/{library.name}", library)
    for name, library in (release.libraries | {each.name: each for each in release.replacements}).items():
        if name == LOADER:
            files.add("lib/dlog/dlog-loader", library, PROGRAM)
        else:
            files.add(f"lib/dlog/bundled/{name}", library)
    files.add("lib/dlog/locale/C.utf8/LC_CTYPE", LOCALE)

    release.add_help(files, "share")
    for name in ("dlog.service", "node.toml", "alerts.yml", "grafana-dashboard.json"):
        files.add(f"share/dlog/{name}", DEPLOY / name)
    bundled = {owner_of(library) for library in release.libraries.values()}
    files.add("share/doc/dlog/copyright", licences.copyright_text(release, bundled))
    top = f"dlog-{release.version}"
    return f"{top}-linux-x86_64.tar.gz", release.compressed(files.tar(release.time, top))
