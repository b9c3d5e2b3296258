"""The container image: an OCI image layout in one tar file. It has the programs and what they load, and no shell."""

import hashlib
import json
import pathlib

import licences
from files import PROGRAM, Files
from release import DEPLOY, LOADER, SUMMARY, Release, installed, owner_of
from tarball import LOCALE

USER = 9092  # a number that no user of the host is likely to have
DATA = "var/lib/dlog"
MEDIA = "application/vnd.oci.image"


def trusted_certificates() -> bytes:
    """Returns Mozilla's CA certificates. The bundle in /etc/ssl may include the build machine's private CAs."""
    files = sorted(pathlib.Path("/usr/share/ca-certificates/mozilla").glob("*.crt"))
    assert files, "ca-certificates is not installed"
    return b"".join(file.read_bytes().rstrip() + b"\n" for file in files)


def system_layer(release: Release) -> Files:
    """The libraries, and the few files of a system that they read."""
    files = Files()
    for name, library in release.libraries.items():
        if name == LOADER:
            files.add(f"lib64/{name}", library, PROGRAM)
        else:
            files.add(f"usr/lib/x86_64-linux-gnu/{name}", library)
    files.add("etc/passwd", f"root:x:0:0::/:/sbin/nologin\ndlog:x:{USER}:{USER}:DLog node:/{DATA}:/sbin/nologin\n")
    files.add("etc/group", f"root:x:0:\ndlog:x:{USER}:\n")
    files.add("etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n")
    files.add("etc/ssl/certs/ca-certificates.crt", trusted_certificates())
    files.link("usr/lib/ssl/cert.pem", "../../../etc/ssl/certs/ca-certificates.crt")
    files.add(str(LOCALE.relative_to("/")), LOCALE)
    for terminal in sorted(pathlib.Path("/lib/terminfo").glob("*/*")):
        files.add(f"usr/share/terminfo/{terminal.parent.name}/{terminal.name}", terminal)
    files.folder("tmp", 0o1777)

    # Scanners for vulnerabilities read these, as they do in "distroless" images.
    files.add("etc/os-release", pathlib.Path("/usr/lib/os-release"))
    for package in debian_packages(release):
        status = (
            f"Package: {package.name}\nStatus: install ok installed\nVersion: {package.version}\n"
            f"Source: {package.source} ({package.source_version})\n"
        )
        files.add(f"var/lib/dpkg/status.d/{package.name}", status)
    return files


def debian_packages(release: Release) -> set:
    return {*map(owner_of, release.libraries.values()), installed("ca-certificates"), installed("ncurses-base")}


def program_layer(release: Release) -> Files:
    files = Files()
    release.add_programs(files)
    for name in ("node.toml", "anonymous.toml"):
        files.add(f"etc/dlog/{name}", DEPLOY / "container" / name)
    files.folder(DATA, 0o750, owner=USER)
    files.add("usr/share/doc/dlog/copyright", licences.copyright_text(release, debian_packages(release)))
    return files


def labels(release: Release) -> dict[str, str]:
    values = {
        "title": "DLog", "description": SUMMARY, "version": release.version, "revision": release.commit,
        "created": f"{release.date:%Y-%m-%dT%H:%M:%SZ}", "licenses": "MIT OR Apache-2.0",
    }
    return {f"org.opencontainers.image.{name}": value for name, value in values.items()}


def configuration(release: Release, layers: list[bytes]) -> dict:
    created = f"{release.date:%Y-%m-%dT%H:%M:%SZ}"
    return {
        "created": created,
        "architecture": "amd64",
        "os": "linux",
        "config": {
            "User": f"{USER}:{USER}",
            "Entrypoint": ["/usr/bin/dlog"],
            "Env": [
                "PATH=/usr/bin", "LANG=C.UTF-8", "DLOG_CONFIG=/etc/dlog/node.toml",
                f"DLOG_BOOTSTRAP=unix:/{DATA}/dlog.sock",
            ],
            "WorkingDir": f"/{DATA}",
            "Volumes": {f"/{DATA}": {}},
            "ExposedPorts": {f"{port}/tcp": {} for port in (9092, 5432, 9644)},
            "StopSignal": "SIGTERM",
            "Labels": labels(release),
        },
        "rootfs": {"type": "layers", "diff_ids": [digest(layer) for layer in layers]},
        "history": [{"created": created, "created_by": "./dev package"} for _ in layers],
    }


def digest(content: bytes) -> str:
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def as_json(value) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


def path_of(descriptor: dict) -> str:
    return "blobs/" + descriptor["digest"].replace(":", "/")


def make(release: Release) -> tuple[str, bytes]:
    layout = Files()

    def add_blob(kind: str, content: bytes) -> dict:
        descriptor = {"mediaType": f"{MEDIA}.{kind}", "digest": digest(content), "size": len(content)}
        layout.add(path_of(descriptor), content)
        return descriptor

    # The first layer has no time of the release, so that releases with the same libraries share it.
    archives = [system_layer(release).tar(0), program_layer(release).tar(release.time)]
    layers = [add_blob("layer.v1.tar+gzip", release.compressed(archive)) for archive in archives]
    config = add_blob("config.v1+json", as_json(configuration(release, archives)))
    manifest = {"schemaVersion": 2, "mediaType": f"{MEDIA}.manifest.v1+json", "config": config, "layers": layers}
    image = add_blob("manifest.v1+json", as_json(manifest | {"annotations": labels(release)}))

    name = "dlog:latest"
    image["platform"] = {"architecture": "amd64", "os": "linux"}
    image["annotations"] = {"org.opencontainers.image.ref.name": name}
    index = {"schemaVersion": 2, "mediaType": f"{MEDIA}.index.v1+json", "manifests": [image]}
    layout.add("index.json", as_json(index))
    layout.add("oci-layout", as_json({"imageLayoutVersion": "1.0.0"}))
    # `docker load` reads this file instead of index.json, unless it keeps its images in containerd.
    for_docker = {"Config": path_of(config), "RepoTags": [name], "Layers": [path_of(layer) for layer in layers]}
    layout.add("manifest.json", as_json([for_docker]))
    return f"dlog-{release.version}-oci.tar", layout.tar(release.time)
