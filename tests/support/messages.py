"""Any message of Kafka's protocol from and to plain dicts, by the definitions that lie in Kafka's own jar. Those of
DLog's own APIs come from its schema files.

Names are Kafka's: {"GroupId": "billing"}. What is left out has its default. Fields with a tag are not sent, and are
passed over when they come.
"""

import functools
import json
import re
import socket
import struct
import sys
import uuid
import zipfile

from node import ROOT
from waiting import PATIENCE_S

sys.path.insert(0, str(ROOT / "src/core/format/protocol"))

import schema_file  # noqa: E402

NUMBERS = {
    "bool": ">?", "int8": ">b", "int16": ">h", "uint16": ">H", "int32": ">i", "uint32": ">I", "int64": ">q",
    "float64": ">d",
}
SASL_HANDSHAKE, SASL_AUTHENTICATE = "SaslHandshake", "SaslAuthenticate"


@functools.cache
def archive() -> zipfile.ZipFile:
    (jar,) = (ROOT / ".cache/jars/clients").glob("kafka-clients-*.jar")
    return zipfile.ZipFile(jar)


@functools.cache
def definition(name: str) -> dict:
    file = f"common/message/{name}.json"
    if file not in archive().NameToInfo:
        return own_definition(name)
    text = archive().read(file).decode()
    return json.loads(re.sub(r"^\s*//.*$", "", text, flags=re.M))


@functools.cache
def apis() -> list[schema_file.Api]:
    """All of Kafka's and of DLog's own."""
    files = schema_file.parse_files((ROOT / "src/core/format/protocol/schema").glob("*.kafka"))
    return [api for file in files for api in file.apis if not api.versions.empty]


def own_definition(name: str) -> dict:
    """In the form of Kafka's definitions."""
    (found,) = [(api, message) for api in apis() for message in (api.request, api.response) if message.name == name]
    api, message = found
    flexible = range_text(api.flexible)
    return {"name": name, "apiKey": api.key, "flexibleVersions": flexible, "fields": own_fields(message.root)}


def own_fields(struct: schema_file.Struct) -> list[dict]:
    return [
        {
            "name": "".join(word.capitalize() for word in field.name.split("_")),
            "type": "[]" * field.is_array + ("int16" if field.type == "error" else field.type),
            "versions": range_text(field.versions),
            "nullableVersions": range_text(field.nullable),
            "taggedVersions": None if field.tag is None else range_text(field.versions),
            "default": "null" if field.default is None else field.default,
            "fields": own_fields(field.struct) if field.struct else None,
        }
        for field in struct.fields
    ]


def range_text(versions: schema_file.Range) -> str:
    return "none" if versions.empty else f"{versions.low}-{versions.high}"


def has(versions: str | None, version: int) -> bool:
    """Whether a range such as 2-4, 2+ or none has the version."""
    if versions in (None, "none"):
        return False
    first, last = re.fullmatch(r"(\d+)(?:-(\d+)|\+)?", versions).groups()
    return int(first) <= version <= int(last or (1 << 15 if versions.endswith("+") else first))


def default_of(field: dict):
    kind, given = field["type"], field.get("default")
    if given == "null":
        return None
    if kind in NUMBERS:
        if kind == "bool":
            return given in ("true", True)
        return float(given or 0) if kind == "float64" else int(str(given or 0), 0)
    if kind == "uuid":
        return uuid.UUID(int=0)
    if kind.startswith("[]"):
        return []
    return given or "" if kind == "string" else {} if field.get("fields") else b""


def varint(number: int) -> bytes:
    out = bytearray()
    while number >= 0x80:
        out.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes([*out, number])


class Codec:
    """One version of one message."""

    def __init__(self, name: str, version: int):
        self.message, self.version = definition(name), version
        self.is_flexible = has(self.message["flexibleVersions"], version)
        self.shared = {common["name"]: common["fields"] for common in self.message.get("commonStructs", [])}

    def fields(self, fields: list[dict]) -> list[dict]:
        return [
            field for field in fields
            if has(field["versions"], self.version) and not has(field.get("taggedVersions"), self.version)
        ]

    def parts(self, field: dict) -> list[dict]:
        return field.get("fields") or self.shared[field["type"].removeprefix("[]")]

    def item(self, field: dict) -> dict:
        """One of an array. Only the array itself can be null."""
        return {**field, "type": field["type"][2:], "nullableVersions": None}

    def write(self, values: dict) -> bytes:
        return self.write_struct(self.message["fields"], values)

    def write_struct(self, fields: list[dict], values: dict) -> bytes:
        unknown = values.keys() - {field["name"] for field in self.fields(fields)}
        assert not unknown, f"{self.message['name']} {self.version} has no {unknown}"
        written = b"".join(
            self.write_value(field, values.get(field["name"], default_of(field))) for field in self.fields(fields)
        )
        return written + (b"\0" if self.is_flexible else b"")

    def write_size(self, size: int | None, is_short: bool) -> bytes:
        if self.is_flexible:
            return varint(0 if size is None else size + 1)
        return struct.pack(">h" if is_short else ">i", -1 if size is None else size)

    def write_value(self, field: dict, value) -> bytes:
        kind = field["type"]
        if kind in NUMBERS:
            return struct.pack(NUMBERS[kind], value)
        if kind == "uuid":
            return value.bytes
        if kind.startswith("[]"):
            each = self.item(field)
            items = b"".join(self.write_value(each, one) for one in value or [])
            return self.write_size(None if value is None else len(value), False) + items
        if kind in ("string", "bytes", "records"):
            data = value.encode() if isinstance(value, str) else value
            return self.write_size(None if data is None else len(data), kind == "string") + (data or b"")
        if has(field.get("nullableVersions"), self.version):
            return b"\xff" if value is None else b"\1" + self.write_struct(self.parts(field), value)
        return self.write_struct(self.parts(field), value)

    def read(self, data: bytes) -> dict:
        self.data, self.at = data, 0
        found = self.read_struct(self.message["fields"])
        assert self.at == len(data), f"{len(data) - self.at} bytes follow {self.message['name']}"
        return found

    def take(self, size: int) -> bytes:
        self.at += size
        assert self.at <= len(self.data), f"{self.message['name']} is cut off"
        return self.data[self.at - size:self.at]

    def read_varint(self) -> int:
        number = shift = 0
        while True:
            (byte,) = self.take(1)
            number |= (byte & 0x7F) << shift
            if byte < 0x80:
                return number
            shift += 7

    def read_size(self, is_short: bool) -> int:
        """-1 for null."""
        if self.is_flexible:
            return self.read_varint() - 1
        return struct.unpack(">h" if is_short else ">i", self.take(2 if is_short else 4))[0]

    def read_struct(self, fields: list[dict]) -> dict:
        found = {field["name"]: self.read_value(field) for field in self.fields(fields)}
        for _ in range(self.read_varint() if self.is_flexible else 0):
            self.read_varint()
            self.take(self.read_varint())
        return found

    def read_value(self, field: dict):
        kind = field["type"]
        if kind in NUMBERS:
            return struct.unpack(NUMBERS[kind], self.take(struct.calcsize(NUMBERS[kind])))[0]
        if kind == "uuid":
            return uuid.UUID(bytes=self.take(16))
        if kind.startswith("[]"):
            size, each = self.read_size(False), self.item(field)
            return None if size < 0 else [self.read_value(each) for _ in range(size)]
        if kind in ("string", "bytes", "records"):
            size = self.read_size(kind == "string")
            data = None if size < 0 else self.take(size)
            return data.decode() if data is not None and kind == "string" else data
        if has(field.get("nullableVersions"), self.version) and self.take(1) == b"\xff":
            return None
        return self.read_struct(self.parts(field))


class Client:
    """A connection, signed in by PLAIN if there is a user."""

    def __init__(self, place: str, user: str = "", password: str = "", source: str = ""):
        host, _, port = place.rpartition(":")
        self.socket = socket.create_connection((host, int(port)), timeout=PATIENCE_S, source_address=(source, 0))
        self.stream = self.socket.makefile("rb")
        if user:
            assert self.ask(SASL_HANDSHAKE, 1, Mechanism="PLAIN")["ErrorCode"] == 0
            answer = self.ask(SASL_AUTHENTICATE, 2, AuthBytes=f"\0{user}\0{password}".encode())
            assert answer["ErrorCode"] == 0, answer

    def ask(self, api: str, version: int, **values) -> dict:
        request, response = Codec(f"{api}Request", version), Codec(f"{api}Response", version)
        header = struct.pack(">hhih", request.message["apiKey"], version, 7, -1) + b"\0" * request.is_flexible
        frame = header + request.write(values)
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)
        size = self.stream.read(4)
        if len(size) < 4:
            raise ConnectionError(f"the broker ended the connection at {api}")
        data = self.stream.read(struct.unpack(">i", size)[0])
        # The answer to ApiVersions begins alike in all versions, so that every client can read it.
        begins_at = 5 if response.is_flexible and api != "ApiVersions" else 4
        return response.read(data[begins_at:])

    def versions(self) -> dict[int, int]:
        """The highest version of each API, by the API's key."""
        answer = self.ask("ApiVersions", 3, ClientSoftwareName="test", ClientSoftwareVersion="1")
        return {one["ApiKey"]: one["MaxVersion"] for one in answer["ApiKeys"]}

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_) -> None:
        self.stream.close()
        self.socket.close()
