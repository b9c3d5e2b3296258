"""Writes the test vectors beside this file."""

import base64
import hashlib
import json
import pathlib
import struct

from blake3 import blake3
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from kafka.partitioner.default import murmur2

ORIGIN = "cluster/payments/0/id"
NOW_MS = 1_766_308_700_000


def partitions():
    keys = [
        b"",
        b"7",
        b"ab",
        b"abc",
        b"abcd",
        b"user:1234",
        b'["A",1]',
        "Zürich🙂".encode(),
        b"\0a\0",
        b"\xff\x80\xfe",
        b"\xf0" * 37,
    ]
    return [
        {"key_hex": key.hex(), "partitions": {str(n): (murmur2(key) & 0x7FFFFFFF) % n for n in (1, 3, 8, 13)}}
        for key in keys
    ]


def ranges():
    layouts = [
        "00000000-15555554,15555555-2aaaaaa9,2aaaaaaa-3fffffff",
        "00000000-1fffffff:sealing,20000000-3fffffff,00000000-0fffffff,10000000-1fffffff",
        "00000000-1fffffff:7,20000000-3fffffff:0,00000000-0fffffff,10000000-1fffffff:3,10000000-3fffffff",
    ]

    def partition(layout, key):
        for number, each in enumerate(layout.split(",")):
            if not each[18:].isdigit() and int(each[:8], 16) <= murmur2(key) % 2**30 <= int(each[9:17], 16):
                return number

    keys = [case["key_hex"] for case in partitions()]
    return [
        {"layout": layout, "partitions": {key: partition(layout, bytes.fromhex(key)) for key in keys}}
        for layout in layouts
    ]


def keys():
    uuid = "123e4567-e89b-12d3-a456-426614174000"
    cases = [
        (["BIGINT"], [7], "7"),
        (["BIGINT"], [-(2**63)], "-9223372036854775808"),
        (["BOOLEAN"], [True], "true"),
        (["VARCHAR"], [""], ""),
        (["VARCHAR"], ['"ü" \\x41 %s\''], '"ü" \\x41 %s\''),
        (["UUID"], [uuid.upper()], uuid),
        (["DATE"], ["0987-06-05"], "0987-06-05"),
        (["VARCHAR", "INTEGER"], ["A", 1], '["A",1]'),
        (["VARCHAR", "BIGINT"], ['ü🙂"\\/', 2**63 - 1], '["ü🙂\\"\\\\/",9223372036854775807]'),
        (
            ["VARCHAR", "BIGINT"],
            ["\n\r\t\b\f\x1f\x7f\\b\\u001f", -1],
            '["\\n\\r\\t\\b\\f\\u001F\x7f\\\\b\\\\u001f",-1]',
        ),
        (["BOOLEAN", "DATE", "UUID"], [False, "2026-01-02", uuid], f'[false,"2026-01-02","{uuid}"]'),
    ]
    return [{"types": types, "values": values, "key": key} for types, values, key in cases]


def b64(data):
    return base64.b64encode(data).decode()


class Signer:
    def __init__(self, seed, name="cluster", kind=1):
        self.name, self.kind = name, kind
        self.private = Ed25519PrivateKey.from_private_bytes(hashlib.sha256(seed.encode()).digest())
        self.public = bytes([kind]) + self.private.public_key().public_bytes_raw()
        self.text = f"{name}+{self.key_id(name).hex()}+{b64(self.public)}"

    def key_id(self, name):
        return hashlib.sha256(name.encode() + b"\n" + self.public).digest()[:4]

    def sign(self, text, name):
        time = b""
        if self.kind == 4:
            name, time = self.name, struct.pack(">Q", NOW_MS // 1000)
            text = f"cosignature/v1\ntime {NOW_MS // 1000}\n{text}"
        return f"— {name} {b64(self.key_id(name) + time + self.private.sign(text.encode()))}\n"


LOG, NEXT, THIEF = Signer("log"), Signer("next"), Signer("thief")
WITNESSES = [Signer(f"w{n}", f"w{n}", 4) for n in range(3)]
VALUES = [b"first", None, b"ann pays bob 10", b"", blake3(b"We agree.").digest(), b"x" * 20, b"last"]


def leaf(offset, value, timestamp=NOW_MS, key=b"ann", header=b"h"):
    size = -1 if value is None else len(value)
    head = struct.pack("<4sIqqii", b"DLR1", 1, offset, timestamp, len(key), size)
    return head + key + struct.pack("<ii", len(header), -1) + header + (value or b"")


def tree(leaves, index):
    """Returns the root and the inclusion proof, by the recursive definitions of RFC 9162 §2.1.1 and §2.1.3.1."""
    if len(leaves) == 1:
        return blake3(leaves[0] + bytes(-len(leaves[0]) % 64)).digest(), []
    split = 1 << (len(leaves) - 1).bit_length() - 1
    (left, left_path), (right, right_path) = tree(leaves[:split], index), tree(leaves[split:], index - split)
    root = blake3(left + right, key=b"dlog merkle tree node, version 1").digest()
    return root, [*left_path, right] if index < split else [*right_path, left]


def chain(new=NEXT, signers=(LOG, NEXT), time=NOW_MS):
    text = f"dlog key rotation 1\ntime {time}\nold {LOG.text}\nnew {new.text}\n"
    return f"{LOG.text}\n\n{text}\n" + "".join(signer.sign(text, "cluster") for signer in signers)


def receipt(index=2, size=7, signers=(LOG,), **forged):
    leaves = [leaf(offset, value) for offset, value in enumerate(VALUES[:size])]
    root, path = tree(leaves, index)
    origin, lines = forged.get("origin", ORIGIN), forged.get("lines", f"tree blake3\ntime {NOW_MS}\n")
    checkpoint = f"{origin}\n{forged.get('signed_size', size)}\n{b64(root)}\n{lines}"
    head = f"dlog receipt 2\nchain {b64(forged['chain'].encode())}\n" if "chain" in forged else "dlog receipt 1\n"
    head += "".join(f"{signer.text}\n" for signer in signers) + "\n"
    extra = b64(head.encode() + forged.get("leaf", leaves[index]))
    proof = "".join(f"{b64(node)}\n" for node in forged.get("path", list)(path))
    signatures = "".join(signer.sign(checkpoint, origin) for signer in signers)
    return f"c2sp.org/tlog-proof@v1\nextra {extra}\nindex {index}\n{proof}\n{checkpoint}\n{signatures}"


def case(name, text, keys=(LOG,), content=None):
    texts = keys and [getattr(key, "text", key) for key in keys]
    return {"name": name, "valid": False, "keys": texts, "content": content, "receipt": text}


def valid(name, text, offset=2, **options):
    value = None if VALUES[offset] is None else VALUES[offset].hex()
    return case(name, text, **options) | {"valid": True, "offset": offset, "value_hex": value}


def valid_receipts():
    return [
        *(
            valid(f"leaf {i} of {n}", receipt(i, n), i)
            for i, n in [(0, 1), (1, 7), (2, 7), (3, 4), (4, 5), (5, 6), (6, 7)]
        ),
        valid("any key when none is trusted", receipt(signers=[THIEF]), keys=None),
        valid("key of this log only", receipt(), keys=[Signer("log", ORIGIN)]),
        valid("notarized content", receipt(4), 4, content="We agree."),
        valid("omitted value", receipt(leaf=leaf(2, VALUES[2])[:-15]), content="ann pays bob 10"),
        valid("unknown checkpoint line", receipt(lines="tree blake3\ncolor blue\n")),
        valid("two of three witnesses", receipt(signers=[LOG, *WITNESSES[:2]]), keys=[LOG, *WITNESSES]),
        valid("successor key", receipt(signers=[NEXT], chain=chain())),
        valid("key retired a minute earlier", receipt(), keys=[chain(time=NOW_MS - 60_000)]),
    ]


def forged_records():
    good = leaf(2, VALUES[2])
    return [
        case("changed value", receipt(leaf=leaf(2, b"ann pays bob 99"))),
        case("changed key", receipt(leaf=leaf(2, VALUES[2], key=b"eve"))),
        case("changed header", receipt(leaf=leaf(2, VALUES[2], header=b"x"))),
        case("changed timestamp", receipt(leaf=leaf(2, VALUES[2], timestamp=1))),
        case("changed offset", receipt(leaf=leaf(3, VALUES[2]))),
        case("empty value for null", receipt(1, leaf=leaf(1, b""))),
        case("padding appended to the value", receipt(leaf=good + b"\0")),
        case("four billion headers", receipt(leaf=good[:4] + b"\xff" * 4 + good[8:])),
        case("other content", receipt(4), content="We do not."),
        case("omitted value not supplied", receipt(leaf=good[:-15])),
        case("omitted value replaced", receipt(leaf=good[:-15]), content="ann pays bob 99"),
        case("changed index", receipt().replace("index 2", "index 3")),
        case("index beyond the tree", receipt().replace("index 2", "index 10")),
        case("index with a leading zero", receipt().replace("index 2", "index 02")),
        case("short proof", receipt(path=lambda path: path[:-1])),
        case("long proof", receipt(path=lambda path: path + path[:1])),
        case("reordered proof", receipt(path=reversed)),
        case("root of a subtree", receipt(size=4, signed_size=8)),
    ]


def forged_signatures():
    twice = [LOG, WITNESSES[0], Signer("w0", "alias", 4)]
    return [
        case("backdated checkpoint", receipt().replace(f"time {NOW_MS}", "time 1")),
        case("untrusted key", receipt(signers=[THIEF])),
        case("no signature", receipt(signers=[])),
        case("key of another log", receipt(), keys=[Signer("log", "cluster/other/0/id")]),
        case("key name is only a prefix", receipt(origin="cluster2/payments/0/id")),
        case("SHA-256 tree", receipt(lines="")),
        case("repeated time", receipt(lines="tree blake3\ntime 1\ntime 2\n")),
        case("only witnesses", receipt(signers=WITNESSES), keys=[LOG, *WITNESSES]),
        case("one of two witnesses", receipt(signers=[LOG, WITNESSES[0]]), keys=[LOG, *WITNESSES[:2]]),
        case("one witness under two names", receipt(signers=twice), keys=twice),
        case("rotation without the old key", receipt(signers=[THIEF], chain=chain(THIEF, [THIEF]))),
        case("rotation without the new key", receipt(signers=[NEXT], chain=chain(signers=[LOG]))),
        case("predecessor key", receipt(chain=chain()), keys=[NEXT]),
        case("retired key", receipt(), keys=[chain(time=NOW_MS - 60_001)]),
        case("retired key without a time", receipt(lines="tree blake3\n"), keys=[chain()]),
        case("CRLF line ends", receipt().replace("\n", "\r\n")),
        case("truncated", receipt()[:-1]),
        case("empty", ""),
    ]


def files():
    receipts = valid_receipts() + forged_records() + forged_signatures()
    return {"partitions.json": partitions(), "ranges.json": ranges(), "keys.json": keys(), "receipts.json": receipts}


if __name__ == "__main__":
    for name, cases in files().items():
        pathlib.Path(__file__).with_name(name).write_text("[\n" + ",\n".join(map(json.dumps, cases)) + "\n]\n")
