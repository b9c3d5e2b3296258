#include "wasm/scalar.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "wasm/testing_modules.h"

namespace dlog::wasm {
namespace {

constexpr Limits kSmall{.fuel = 1'000'000, .memory_bytes = 1 << 20};

Result<Scalar> scalar(std::string_view name, std::string_view signature,
                      std::string_view text = kTestingScalars, System system = {}) {
    DLOG_TRY_ASSIGN(const Module module, Module::compile(as_bytes(testing_module(text))));
    return Scalar::create(module, name, parse_signature(signature).value(), std::move(system),
                          kSmall);
}

std::string error_of(std::string_view name, std::string_view signature = "() RETURNS int",
                     std::string_view text = kTestingScalars) {
    Result<Scalar> made = scalar(name, signature, text);
    if (!made) return made.error();
    const Result<Cell> cell = made->call({});
    return cell ? "" : cell.error();
}

std::string link_error(const std::string& fields) {
    return error_of("f", "() RETURNS int",
                    "(module " + fields + R"((func (export "f") (result i32) i32.const 0)))");
}

TEST_CASE("a signature has PostgreSQL's type names") {
    using enum SqlType;
    const auto parsed = parse_signature(" ( INT8,double precision , bytea) returns Bool");
    CHECK(parsed.value().arguments == std::vector{kBigint, kDouble, kBytea});
    CHECK(parsed->result == kBoolean);
    for (const char* const text : {"", "(int)", "(int,) RETURNS int", "(int int) RETURNS int",
                                   "(date) RETURNS int", "() RETURNS int[]", "(int"}) {
        CHECK_MESSAGE(!parse_signature(text), text);
    }
}

TEST_CASE("texts are passed in the module's buffer, and a result may be NULL") {
    Scalar latter = scalar("latter", "(text, text) RETURNS text").value();
    CHECK(latter.call(std::vector<Cell>{{.bytes = "one"}, {.bytes = "zwölf"}})->bytes == "zwölf");
    CHECK(latter.call(std::vector<Cell>{{.bytes = "one"}, {.bytes = ""}})->is_null);
    const std::string large(70'000, 'x');
    CHECK_FALSE(latter.call(std::vector<Cell>{{.bytes = large}, {.bytes = ""}}));
}

TEST_CASE("results are validated") {
    CHECK(error_of("garbage", "() RETURNS text").contains("not UTF-8"));
    CHECK(error_of("garbage", "() RETURNS bytea").empty());
    CHECK(error_of("wild", "() RETURNS bytea").contains("outside its memory"));
}

TEST_CASE("loops, recursion and traps end with an error") {
    CHECK(error_of("spin").contains("ran out of fuel after 1000000 instructions"));
    CHECK(error_of("wipe").contains("ran out of fuel"));
    CHECK(error_of("deep") == "the module failed: call stack exhausted");
    CHECK(error_of("panic") == "the module failed: wasm `unreachable` instruction executed");
}

TEST_CASE("bulk memory instructions cost fuel by their size") {
    CHECK(error_of("f", "() RETURNS int", R"((module (memory 16) (func (export "f") (result i32)
              (local i32) (loop (memory.fill (i32.const 0) (i32.const 0) (i32.const 1000000))
                (br_if 0 (i32.lt_u (local.tee 0 (i32.add (local.get 0) (i32.const 1)))
                                   (i32.const 1000)))) i32.const 0)))")
              .contains("ran out of fuel"));
}

TEST_CASE("memory is limited") {
    Scalar grow = scalar("grow", "(int) RETURNS int").value();
    CHECK(grow.call(std::vector<Cell>{{.number = {.i32 = 15}}})->number.i32 == 1);
    CHECK(grow.call(std::vector<Cell>{{.number = {.i32 = 1}}})->number.i32 == UINT32_MAX);
    CHECK(link_error("(memory 65536)").contains("its memory is limited to 1 MiB"));
    CHECK(link_error("(memory i64 163840)").starts_with("the module is invalid"));
    CHECK_FALSE(link_error("(memory 1) (memory 1)").empty());
    CHECK_FALSE(link_error("(table 100000000 funcref)").empty());
}

TEST_CASE("imports and exports are checked") {
    CHECK(link_error(R"((import "env" "open" (func)))") ==
          "the module imports env.open, which DLog does not provide");
    CHECK(link_error(R"((import "env" "memory" (memory 1)))").contains("does not provide"));
    CHECK(link_error(R"((import "wasi_snapshot_preview1" "fd_write" (func (param v128))))")
              .contains("as (v128) -> (), but its type is (i32, i32, i32, i32) -> (i32)"));
    CHECK(link_error("(func $s (loop br 0)) (start $s)").contains("ran out of fuel"));
    CHECK(error_of("none") == "the module must export the function none() -> (i32)");
    CHECK(error_of("memory").contains("must export the function"));
    CHECK(error_of("plus").ends_with("but its type is (i64, i32) -> (i64)"));
    CHECK(Module::compile(as_bytes("(module)")).error().contains("not a WebAssembly module"));
    CHECK(Module::compile(as_bytes({"\0asm\1\0\0\0\1", 9})).error().contains("is invalid"));
}

TEST_CASE("WASI has an environment and a clock, and no files") {
    constexpr std::string_view kText = R"((module
      (import "wasi_snapshot_preview1" "environ_get" (func $get (param i32 i32) (result i32)))
      (import "wasi_snapshot_preview1" "clock_time_get" (func $t (param i32 i64 i32) (result i32)))
      (import "wasi_snapshot_preview1" "sock_accept" (func $s (param i32 i32 i32) (result i32)))
      (memory (export "memory") 1)
      (func (export "env") (result i64)
        (drop (call $get (i32.const 64) (i32.const 0))) i64.const 8)
      (func (export "now") (result i64)
        (drop (call $t (i32.const 0) (i64.const 0) (i32.const 0))) (i64.load (i32.const 0)))
      (func (export "accept") (result i32) (call $s (i32.const 3) (i32.const 0) (i32.const 0)))))";
    const System system{.arguments = {}, .environment = {"A=1", "B=2"}, .wall_ns = 77};
    CHECK(scalar("env", "() RETURNS bytea", kText, system)->call({})->bytes ==
          std::string_view("A=1\0B=2\0", 8));
    CHECK(scalar("now", "() RETURNS bigint", kText, system)->call({})->number.i64 == 77);
    CHECK(scalar("accept", "() RETURNS int", kText, system)->call({})->number.i32 == 52);
}

}  // namespace
}  // namespace dlog::wasm
