"""The package for Debian 12, in the format of deb(5). It uses the system's libraries, with a few exceptions."""

import email.utils
import hashlib
import lzma
import os

import licences
from files import PROGRAM, Files, gzipped
from release import DEPLOY, SUMMARY, Release, output_of

CONFIGURATION = "etc/dlog/node.toml"
DESCRIPTION = """\
 Any Kafka client writes and reads records, and any PostgreSQL client queries
 the same topics as tables. A record is acknowledged when it is on disk, and
 several nodes form a cluster.
 .
 This package starts a node that only programs on this machine can reach.
"""


def maintainer(release: Release) -> str:
    """As for Debian's own tools, DEBFULLNAME and DEBEMAIL name the maintainer."""
    if name := os.environ.get("DEBFULLNAME"):
        if address := os.environ.get("DEBEMAIL"):
            return f"{name} <{address}>"
    return release.committer


def needed_libraries(release: Release) -> str:
    # dpkg-shlibdeps runs only in a source package. DuckDB is in this package, so it has no information of its own.
    (release.scratch / "debian").mkdir(exist_ok=True)
    (release.scratch / "debian/control").write_text("Source: dlog\n\nPackage: dlog\nArchitecture: amd64\n")
    command = ["dpkg-shlibdeps", "-O", "--ignore-missing-info", f"-l{release.scratch}"]
    binaries = [release.dlog, *release.children, release.duckdb, *release.components, *release.arrow]
    found = output_of(*command, *binaries, folder=release.scratch)
    return found.strip().removeprefix("shlibs:Depends=")


def data_files(release: Release) -> Files:
    files = Files()
    release.add_programs(files)
    release.add_help(files, "usr/share")
    files.add(CONFIGURATION, DEPLOY / "node.toml")
    files.add("lib/systemd/system/dlog.service", DEPLOY / "dlog.service")
    files.add("usr/share/lintian/overrides/dlog", DEPLOY / "debian/lintian-overrides")
    files.add("usr/share/doc/dlog/copyright", licences.copyright_text(release))
    for name in ("alerts.yml", "grafana-dashboard.json"):
        files.add(f"usr/share/dlog/{name}", DEPLOY / name)
    changelog = (
        f"dlog ({release.version}) unstable; urgency=medium\n\n  * Built from the commit {release.commit}.\n\n"
        f" -- {maintainer(release)}  {email.utils.format_datetime(release.date)}\n"
    )
    files.add("usr/share/doc/dlog/changelog.gz", gzipped(changelog.encode()))
    return files


def control_files(release: Release, data: Files) -> Files:
    contents = data.contents()
    fields = {
        "Package": "dlog",
        "Version": release.version,
        "Architecture": "amd64",
        "Maintainer": maintainer(release),
        "Installed-Size": len(data.entries) + sum(len(content) // 1024 for content in contents.values()),
        "Depends": f"adduser, {needed_libraries(release)}",
        "Recommends": "ca-certificates",
        "Built-Using": ", ".join(f"{one.source} (= {one.source_version})" for one in licences.compiled_in(release)),
        "Section": "database",
        "Priority": "optional",
        "Description": SUMMARY,
    }
    files = Files()
    files.add("control", "".join(f"{name}: {value}\n" for name, value in fields.items()) + DESCRIPTION)
    files.add("conffiles", f"/{CONFIGURATION}\n")
    del contents[CONFIGURATION]  # dpkg keeps the sums of conffiles itself
    files.add("md5sums", "".join(f"{hashlib.md5(content).hexdigest()}  {path}\n" for path, content in contents.items()))
    for script in ("postinst", "prerm", "postrm"):
        files.add(script, DEPLOY / "debian" / script, PROGRAM)
    return files


def ar_archive(members: dict[str, bytes], time: int) -> bytes:
    parts = [b"!<arch>\n"]
    for name, content in members.items():
        head = f"{name:<16}{time:<12}{0:<6}{0:<6}{100644:<8}{len(content):<10}`\n"
        parts += [head.encode(), content, b"\n" * (len(content) % 2)]
    return b"".join(parts)


def make(release: Release) -> tuple[str, bytes]:
    data = data_files(release)
    members = {"debian-binary": b"2.0\n"}
    for name, files in (("control", control_files(release, data)), ("data", data)):
        archive = files.tar(release.time, top=".")
        if release.is_fast:
            members[f"{name}.tar.gz"] = release.compressed(archive)
        else:
            members[f"{name}.tar.xz"] = lzma.compress(archive)
    return f"dlog_{release.version}_amd64.deb", ar_archive(members, release.time)
