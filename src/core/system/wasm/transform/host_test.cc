#include "wasm/transform/host.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "wasm/transform/messages.h"
#include "wasm/transform/testing_transforms.h"

namespace dlog::transform {
namespace {

std::vector<std::string> responses_to(const std::vector<std::string>& requests) {
    std::vector<std::string> responses;
    const auto read = [&]() -> std::optional<std::string> {
        if (responses.size() == requests.size()) return std::nullopt;
        return requests[responses.size()];
    };
    serve({read, [&](std::string_view response) { responses.emplace_back(response); }});
    return responses;
}

std::vector<Output> outputs_of(const std::string& body, const std::vector<Input>& inputs) {
    std::vector<std::string> requests{encode_load(testing_transform(body))};
    for (const Input& input : inputs) requests.push_back('T' + std::string(as_text(input.bytes())));
    const std::vector<std::string> responses = responses_to(requests);
    REQUIRE(responses.at(0) == "K");
    std::vector<Output> outputs;
    for (std::size_t i = 0; i < inputs.size(); ++i) {
        const Buffer response = Buffer::copy_of(as_bytes(responses.at(i + 1)));
        outputs.push_back(decode_output(response, inputs[i].count(), 2).value());
    }
    return outputs;
}

std::string failure_of(const std::string& body, const std::string& value = "value") {
    const Output output = outputs_of(body, {testing_input(1, value)}).at(0);
    CHECK(output.records.empty());
    return output.failure.value_or("");
}

std::string load_response(std::string_view text, std::string signature = {}) {
    Definition definition = testing_transform("");
    definition.name = "plus";
    definition.module = Buffer::copy_of(as_bytes(wasm::testing_module(text)));
    definition.signature = std::move(signature);
    return responses_to({encode_load(definition)}).at(0);
}

TEST_CASE("a record keeps its nulls, headers, offset and timestamp") {
    Input input;
    const ByteView headers = as_bytes("\2h\1\2i\4xy");
    input.add({Offset(7), Timestamp{99}, std::nullopt, as_bytes(""), {headers, 2}});
    CHECK(decode_input(input.bytes()).value().size() == 1);
    const Output output = outputs_of("(call $copy)", {input}).at(0);
    REQUIRE(output.records.size() == 1);
    const record::Record& record = output.records[0].record;
    CHECK((record.offset == Offset(7) && record.timestamp.ms == 99));
    CHECK((!record.key && record.value && record.value->empty()));
    CHECK((record.headers.count() == 2 && as_text(record.headers.bytes()) == as_text(headers)));
}

TEST_CASE("a module may write to each of its outputs, and to no other topic") {
    const auto to = [](const std::string& options) {
        return "(drop (call $write_to (i32.const 1024) (global.get $size) " + options + "))";
    };
    const Output output =
        outputs_of(to("(i32.const 100) (i32.const 5)") + "(call $copy)", {testing_input(2)}).at(0);
    REQUIRE(output.records.size() == 4);
    CHECK((output.records[2].output == 1 && output.records[3].output == 0));
    CHECK(failure_of(to("(i32.const 110) (i32.const 5)")).contains("topic six, which is not"));
    CHECK(failure_of(to("(i32.const 100) (i32.const 6)")).contains("unknown options"));
}

TEST_CASE("a failure keeps the output of earlier records, and the next call has a new instance") {
    const std::vector<Output> outputs = outputs_of(
        "(call $copy) (call $log) (local.set $n (i32.add (local.get $n) (i32.const 1)))"
        "(if (i32.eq (local.get $n) (i32.const 4)) (then unreachable))",
        {testing_input(1), testing_input(5), testing_input(3)});
    CHECK((outputs[1].consumed == 2 && outputs[1].records.size() == 2));
    CHECK(outputs[1].failure.value().contains("unreachable"));
    CHECK((outputs[1].logs.size() == 3 && outputs[1].logs[2].text == "hello"));
    CHECK((outputs[2].consumed == 3 && !outputs[2].failure));
}

TEST_CASE("a module that misbehaves on a record fails with the reason") {
    CHECK(failure_of("(loop br 0)").contains("ran out of fuel"));
    CHECK(failure_of("(loop (call $log) br 0)").contains("ran out of fuel"));
    CHECK(failure_of("(loop (call $copy) br 0)").contains("more than 100000 records"));
    CHECK(failure_of("(loop (call $copy) br 0)", std::string(1 << 20, 'x')).contains("16 MiB"));
    CHECK(failure_of("", std::string(2'000'000, 'x')).contains("too small"));
    CHECK(failure_of("(drop (call $write (i32.const 1024) (i32.const 3)))").contains("malformed"));
    CHECK(failure_of("(drop (call $write (i32.const -1) (i32.const 3)))").contains("outside"));
    CHECK(failure_of("(call $copy) return").contains("main function returned"));
}

TEST_CASE("headers count toward the limits of a function's output") {
    const std::string empty_headers(2 * kResponseItemsMax, '\0');
    Input input;
    input.add({Offset(0), Timestamp{0}, {}, {}, {as_bytes(empty_headers), kResponseItemsMax}});
    CHECK(outputs_of("(call $copy)", {input}).at(0).failure.value_or("").contains("and headers"));
    const std::string forged = std::string("Or\0", 3).append(as_text(input.bytes())) + "z\2\2";
    CHECK_FALSE(decode_output(Buffer::copy_of(as_bytes(forged)), 1, 1).has_value());
}

TEST_CASE("a response ends early after much output or fuel") {
    const Input large = testing_input(6, std::string(1 << 20, 'x'));
    const std::vector<Output> outputs = outputs_of("(call $copy)", {large, testing_input(1)});
    CHECK((outputs[0].consumed == 4 && outputs[0].records.size() == 4 && !outputs[0].failure));
    CHECK(outputs[1].records.size() == 1);
    const Output slow =
        outputs_of(
            "(local.set $n (i32.const 1000000))"
            "(loop (br_if 0 (local.tee $n (i32.sub (local.get $n) (i32.const 1)))))",
            {testing_input(100)})
            .at(0);
    CHECK((slow.consumed < 10 && !slow.failure && slow.fuel >= 20'000'000));
}

TEST_CASE("a record's log output is limited") {
    const Output output =
        outputs_of(
            "(local.set $n (i32.const 10000))"
            "(loop (call $log) (br_if 0 (local.tee $n (i32.sub (local.get $n) (i32.const 1)))))",
            {testing_input(1)})
            .at(0);
    CHECK(output.logs.back().text == "(43616 bytes of log output dropped)");
}

TEST_CASE("loading checks the module's interface") {
    CHECK(responses_to({"T"}).at(0) == "N");
    CHECK(load_response("(module)") == "Ethe module must export the function _start() -> ()");
    CHECK(load_response(R"((module (func (export "_start"))))").contains("before it read a"));
    CHECK(load_response(wasm::kTestingScalars, "(bigint, int) RETURNS bigint") == "K");
    CHECK(load_response(wasm::kTestingScalars, "(int) RETURNS bigint").starts_with("E"));
}

TEST_CASE("the node rejects a response that does not fit its request") {
    const auto is_accepted = [](std::string_view response) {
        return decode_output(Buffer::copy_of(as_bytes(response)), 2, 2).has_value();
    };
    CHECK(is_accepted("Oz\4\2"));
    CHECK_FALSE(is_accepted("Oz\6\2"));
    CHECK_FALSE(is_accepted({"Oz\0\2", 4}));
    CHECK_FALSE(is_accepted("Of\2!z\4\2"));
    CHECK(is_accepted({"Or\2\2\2\6\1\1\0z\4\2", 12}));
    CHECK_FALSE(is_accepted({"Or\4\2\2\6\1\1\0z\4\2", 12}));
    CHECK_FALSE(is_accepted("Or\2\2\2\6\1\1\2z\4\2"));
}

}  // namespace
}  // namespace dlog::transform
