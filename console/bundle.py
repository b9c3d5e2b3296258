"""Bundles console/src into the files that a node serves. esbuild is a native program, so Node.js is not needed."""

import json
import os
import pathlib
import subprocess
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
PACKAGES = HERE.parent / ".cache" / "console" / "node_modules"
TYPES = {
    ".js": "text/javascript; charset=utf-8",
    ".css": "text/css; charset=utf-8",
    ".svg": "image/svg+xml",
    ".woff2": "font/woff2",
    "": "text/html; charset=utf-8",
}


class BundleError(Exception):
    """The message is esbuild's output."""


def content_type(path: str) -> str:
    return TYPES[pathlib.PurePosixPath(path).suffix]


def bundle(*, is_readable: bool = False) -> dict[str, bytes]:
    """Returns the files by their paths. "/" is the page; all others have a content hash in their names.

    With `is_readable` the scripts keep their names and have source maps.
    """
    with tempfile.TemporaryDirectory() as folder:
        out = pathlib.Path(folder)
        done = subprocess.run(
            [
                PACKAGES / "@esbuild" / "linux-x64" / "bin" / "esbuild",
                *("src/main.tsx", "src/style.css", "src/icon.svg"),
                *("--bundle", "--splitting", "--format=esm", "--target=es2022", "--log-level=warning"),
                *("--jsx=automatic", "--jsx-import-source=preact", "--loader:.woff2=file", "--loader:.svg=copy"),
                *("--entry-names=[name]-[hash]", "--chunk-names=[name]-[hash]", "--asset-names=[name]-[hash]"),
                *(f"--outdir={out / 'assets'}", f"--metafile={out / 'meta.json'}"),
                "--sourcemap=inline" if is_readable else "--minify",
            ],
            cwd=HERE, env={**os.environ, "NODE_PATH": str(PACKAGES)}, capture_output=True, text=True,
        )
        if done.returncode != 0 or done.stderr:
            raise BundleError(done.stderr)
        files = {f"/assets/{file.name}": file.read_bytes() for file in sorted((out / "assets").iterdir())}
        outputs = json.loads((out / "meta.json").read_text())["outputs"]
    page = (HERE / "src" / "index.html").read_text()
    for path, output in outputs.items():
        for source in {output.get("entryPoint"), *output["inputs"]} & {"src/main.tsx", "src/style.css", "src/icon.svg"}:
            page = page.replace(f'"{source.removeprefix("src/")}"', f'"assets/{pathlib.Path(path).name}"')
    return {"/": page.encode(), **files}
