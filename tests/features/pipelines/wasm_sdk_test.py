"""Modules that are built with Redpanda's unmodified SDKs, and DLog's declarations beside wasmtime's headers."""

import pathlib
import re
import time

import confluent_kafka
import pytest
from dlog_command import dlog
from node import ROOT, Node
from sdk_builds import execute
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full
EXAMPLES = ROOT / "examples/functions"
# Only Debian's compiler has a standard library for WASI. It is older than cargo supports, so it is called directly.
RUSTC = ("/usr/bin/rustc", "--edition=2021", "--target=wasm32-wasi", "-O", "-Cstrip=symbols",
         "-Clinker=wasm-ld-22", "-Clink-arg=--no-fatal-warnings")
CRATE = "wasmtime-c-api-impl"
# All pointers count as one type, and the structures are compared by their layout.
COMPARISON = """
#include <wasmtime.h>
#include <type_traits>
#include "wasm/wasmtime.h"
using namespace dlog::wasm;
using namespace dlog::wasm::c;
template <class T> using Plain = std::conditional_t<std::is_pointer_v<T>, void*, T>;
template <class R, class... A> auto plain(R (*)(A...)) -> Plain<R> (*)(Plain<A>...);
#define SAME(name, ...) static_assert(std::is_same_v<decltype(plain(&::name)), decltype(plain(api.name))>);
DLOG_WASMTIME_FUNCTIONS(SAME)
static_assert(sizeof(Value) == sizeof(wasmtime_val_raw_t) && sizeof(InstanceId) == sizeof(wasmtime_instance_t));
static_assert(sizeof(Extern) == sizeof(wasmtime_extern_t) && offsetof(Extern, of) == offsetof(wasmtime_extern_t, of));
static_assert(Extern::kFunction == WASMTIME_EXTERN_FUNC && Extern::kMemory == WASMTIME_EXTERN_MEMORY);
static_assert(sizeof(ValueType) == sizeof(wasmtime_valtype_t) && sizeof(Text) == sizeof(wasm_byte_vec_t));
static_assert(WASMTIME_VALTYPE_KIND_F64 == 3 && WASMTIME_VALTYPE_KIND_REF == 5);
"""


@pytest.fixture(scope="module")
def rust(tmp_path_factory) -> pathlib.Path:
    """A directory with mask.wasm and initials.wasm."""
    directory = tmp_path_factory.mktemp("rust")
    execute("cargo", "vendor", "--quiet", "--locked", directory / "vendor", cwd=EXAMPLES / "rust")
    options = ["-L", directory]
    for suffix in ("-varint", "-types", "-sys", ""):
        name = f"redpanda-transform-sdk{suffix}".replace("-", "_")
        source = f"vendor/redpanda-transform-sdk{suffix}/src/lib.rs"
        execute(*RUSTC, *options, "--cap-lints=allow", "--crate-type=lib", "--crate-name", name, source, cwd=directory)
        options += ["--extern", name]
    execute(*RUSTC, *options, "-o", "mask.wasm", EXAMPLES / "rust/src/main.rs", cwd=directory)
    execute(*RUSTC, "--crate-type=cdylib", "-o", "initials.wasm", EXAMPLES / "rust/src/lib.rs", cwd=directory)
    return directory


@pytest.fixture(scope="module")
def go(tmp_path_factory) -> pathlib.Path:
    directory = tmp_path_factory.mktemp("go")
    output = directory / "mask.wasm"
    execute("go", "build", "-buildvcs=false", "-o", output, cwd=EXAMPLES / "go", GOOS="wasip1", GOARCH="wasm")
    return directory


def records(node, topic: str, count: int) -> list[tuple]:
    consumer = confluent_kafka.Consumer({"bootstrap.servers": node.bootstrap, "group.id": "test"})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    messages = consumer.consume(count, PATIENCE_S)
    consumer.close()
    return [(one.key(), one.value(), one.headers(), one.timestamp()[1]) for one in messages]


@pytest.mark.parametrize("language", ["rust", "go"])
def test_a_transform_of_redpandas_sdk_runs(request, language):
    module = request.getfixturevalue(language) / "mask.wasm"
    # Enough data for several collections by Go's garbage collector.
    count, padding, headers = 1500, b"x" * 2000, [("h", b"1"), ("null", None)]
    with Node(settings={"cores": "2"}) as node:
        for topic in ("orders", "public", "deletions"):
            dlog(node, "topic", "create", topic, "--partitions", "1")
        deploy = ("function", "deploy", module, "--from", "orders", "--to", "public", "--to", "deletions",
                  "--timeout-ms", PATIENCE_S * 1000)  # Go's module compiles for seconds, at a low priority.
        assert "set DELETIONS" in dlog(node, *deploy, code=1)
        dlog(node, *deploy, "--env", "DELETIONS=deletions")
        now = int(time.time() * 1000)
        producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "enable.idempotence": True})
        for i in range(count):
            producer.produce("orders", b"card 4711" + padding, b"%d" % i, headers=headers, timestamp=now - i)
        producer.produce("orders", None, b"7", timestamp=now)
        assert producer.flush(PATIENCE_S) == 0
        expected = [(b"%d" % i, b"card ####" + padding, headers, now - i) for i in range(count)]
        assert records(node, "public", count) == expected
        assert records(node, "deletions", 1) == [(b"7", None, None, now)]
        eventually(lambda: "a key was deleted" in dlog(node, "function", "logs", "mask"), "stdout is logged")


def test_an_sql_function_in_rust_runs(rust):
    with Node(settings={"cores": "1"}) as node:
        dlog(node, "function", "deploy", rust / "initials.wasm", "--sql", "(text) RETURNS text")
        query = "SELECT initials('Ada King') || initials('Émile Zola') AS a, initials('') IS NULL AS b"
        assert re.fullmatch(r"a,b\sAKÉZ,t(rue)?\s", dlog(node, "sql", "--format", "csv", "-c", query))


def test_the_declarations_of_wasmtime_match_its_headers(tmp_path):
    version = re.search(r"^version=(\S+)", (ROOT / "tools/setup/wasmtime.sh").read_text(), re.MULTILINE)[1]
    manifest = '[package]\nname = "p"\nversion = "0.1.0"\n[lib]\npath = "p.rs"\n'
    manifest += f'[dependencies]\n{CRATE} = "={version}"\n'
    (tmp_path / "Cargo.toml").write_text(manifest)
    execute("cargo", "vendor", "--quiet", cwd=tmp_path)
    headers = tmp_path / "vendor" / CRATE / "include"
    template = (headers / "wasmtime/conf.h.in").read_text()
    (headers / "wasmtime/conf.h").write_text(template.replace("#cmakedefine", "#define"))
    (tmp_path / "compare.cc").write_text(COMPARISON)
    paths = [f"-I{path}" for path in (ROOT / "src/core", ROOT / "src/core/system", headers)]
    execute("g++", "-std=c++23", "-fsyntax-only", *paths, "compare.cc", cwd=tmp_path)
