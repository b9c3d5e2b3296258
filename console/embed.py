"""embed.py DIR: generates the embedded console: table.cc lists its files, and bytes.s holds their contents."""

import gzip
import hashlib
import pathlib
import sys

import bundle

TABLE = """#include "console/files.h"

extern "C" const char dlog_console_bytes[];

std::span<const dlog::console::File> dlog::console::embedded_files() {{
    static const File kFiles[] = {{
{rows}    }};
    return kFiles;
}}
"""
# The hash changes this text whenever the contents change, for build tools that compare only the text.
BYTES = """# {sum}
.section .rodata
.globl dlog_console_bytes
.hidden dlog_console_bytes
dlog_console_bytes:
.incbin "{file}"
.section .note.GNU-stack, "", @progbits
"""


def sum_of(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:16]


def main(out: pathlib.Path) -> None:
    everything = bytearray()

    def view_of(data: bytes) -> str:
        everything.extend(data)
        return f"{{dlog_console_bytes + {len(everything) - len(data)}, {len(data)}}}"

    rows = ""
    for path, data in bundle.bundle().items():
        packed = gzip.compress(data, 9, mtime=0)
        if len(packed) > 0.9 * len(data):
            packed = b""
        texts = ", ".join(f'"{text}"' for text in (path, bundle.content_type(path), sum_of(data)))
        rows += f"        {{{texts}, {view_of(data)}, {view_of(packed)}}},\n"
    out.mkdir(parents=True, exist_ok=True)
    (out / "bytes").write_bytes(everything)
    (out / "bytes.s").write_text(BYTES.format(sum=sum_of(everything), file=out / "bytes"))
    (out / "table.cc").write_text(TABLE.format(rows=rows))


if __name__ == "__main__":
    try:
        main(pathlib.Path(sys.argv[1]).resolve())
    except bundle.BundleError as error:
        sys.exit(str(error))
