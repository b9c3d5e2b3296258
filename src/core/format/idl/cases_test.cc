/// Runs text cases. A line is a command, and an indented line continues it:
///
///     avro|protobuf|json SCHEMA   sets the writer's schema, which is also the reader's
///     reader SCHEMA               sets the reader's schema
///     reference NAME SCHEMA       adds a reference to the next schema
///     message NAME                selects a Protobuf message
///     invalid TEXT                the schema is rejected with an error that contains the text
///     canonical TEXT              the writer's canonical text, with single spaces
///     columns SQL                 the reader's columns
///     decode|encode|both HEX JSON converts one into the other; `-` is the empty payload
///     undecodable HEX TEXT, unencodable JSON => TEXT, compatible, incompatible TEXT
#include <doctest/doctest.h>

#include <cstdlib>
#include <deque>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "base/hex.h"
#include "base/joined.h"
#include "base/testing_files.h"
#include "idl/compile.h"
#include "serde/testing_properties.h"

namespace dlog::idl {
namespace {

std::string take_word(std::string& text, std::string_view separator = " ") {
    const std::size_t end = std::min(text.find(separator), text.size());
    std::string word = text.substr(0, end);
    text.erase(0, end + separator.size());
    return word;
}

std::string bytes_of_hex(const std::string& digits) {
    std::string bytes;
    for (std::size_t at = 0; at + 1 < digits.size(); at += 2)
        bytes += static_cast<char>(hex_value(digits[at]) * 16 + hex_value(digits[at + 1]));
    return bytes;
}

std::string with_single_spaces(const std::string& text) {
    std::string result;
    for (const char c : text) {
        if (!is_space(c) || !result.ends_with(' ')) result += is_space(c) ? ' ' : c;
    }
    return result.ends_with(' ') ? result.substr(0, result.size() - 1) : result;
}

template <class T>
std::string error_of(const serde::Result<T>& result) {
    return result ? "no error" : result.error();
}

class CaseRunner {
  public:
    /// With `mutates`, each payload is also damaged in many ways.
    explicit CaseRunner(bool mutates) : mutates_(mutates) {}

    void run_file(const std::string& path) {
        std::ifstream file(path);
        std::vector<std::string> commands;
        for (std::string line; std::getline(file, line);) {
            if (line.starts_with(' '))
                commands.back() += ' ' + line.substr(line.find_first_not_of(' '));
            if (!line.empty() && line[0] != ' ' && line[0] != '#') commands.push_back(line);
        }
        REQUIRE(!commands.empty());
        for (const std::string& command : commands) {
            INFO(command, "\nafter ", schemas_);
            run(command);
        }
    }

  private:
    static void expect_part(const std::string& text, const std::string& part) {
        CHECK_MESSAGE((text != "no error" && text.contains(part)), text);
    }

    serde::Result<Compiled> compile_checked(const std::string& text) {
        const auto references = std::exchange(references_, {});
        auto schema = compile(type_, text, references);
        if (!schema) return schema;
        for (const std::string& same : {schema->canonical, schema->serialized}) {
            if (same.empty()) continue;
            const auto again = compile(type_, same, references);
            REQUIRE(error_of(again) == "no error");
            CHECK(again->canonical == schema->canonical);
            CHECK((again->compiled == schema->compiled || type_ == serde::SchemaType::kJson));
        }
        CHECK(joined(find_incompatibilities(schema->compiled, schema->compiled)) == "");
        return schema;
    }

    void run(std::string text) {
        const std::string command = take_word(text);
        if (const auto type = serde::parse_schema_type(upper_ascii(command))) {
            type_ = *type;
            schemas_ = text;
            message_.clear();
            reader_ = writer_ = compile_checked(text);
        } else if (command == "reader") {
            schemas_ += "\nread as " + text;
            reader_ = compile_checked(text);
        } else if (command == "reference") {
            const std::string& name = texts_.emplace_back(take_word(text));
            references_.push_back({.name = name, .text = texts_.emplace_back(text)});
        } else if (command == "message") {
            message_ = text;
        } else if (command == "invalid") {
            expect_part(error_of(writer_), text);
        } else if (!writer_ || !reader_) {
            FAIL_CHECK(error_of(writer_ ? reader_ : writer_));
        } else if (command == "canonical") {
            CHECK(with_single_spaces(writer_->canonical) == text);
        } else if (command.ends_with("compatible")) {
            const auto reasons =
                joined(find_incompatibilities(reader_->compiled, writer_->compiled));
            CHECK_MESSAGE((reasons.empty() == (command == "compatible") && reasons.contains(text)),
                          reasons);
        } else {
            convert(command, text);
        }
    }

    void convert(const std::string& command, std::string text) {
        const auto writer = serde::Codec::load(writer_->compiled).value();
        const auto reader = serde::Codec::load(reader_->compiled).value();
        std::string out;
        if (command == "columns") {
            CHECK(schema::columns_text(reader.columns(message_)) == text);
            return;
        }
        if (command == "unencodable") {
            const std::string json = take_word(text, " => ");
            return expect_part(error_of(writer.encode(json, out, message_)), text);
        }
        const std::string payload = bytes_of_hex(take_word(text));
        REQUIRE((command == "both" || command.ends_with("code") || command == "undecodable"));
        if (command == "encode" || command == "both") {
            CHECK(error_of(writer.encode(text, out, message_)) == "no error");
            CHECK(hex(as_bytes(std::exchange(out, {}))) == hex(as_bytes(payload)));
        }
        const auto decoded = serde::Decoder::of(writer, reader)->decode(payload, out);
        if (command == "undecodable") {
            expect_part(error_of(decoded), text);
        } else if (command != "encode") {
            CHECK((decoded ? out : decoded.error()) == text);
        }
        check_properties(writer, reader, payload);
        for (std::size_t at = 0; mutates_ && at < payload.size(); at += 1 + payload.size() / 16) {
            std::string damaged = payload;
            damaged[at] = static_cast<char>(damaged[at] ^ (1 << at % 8));
            check_properties(writer, reader, damaged);
            check_properties(writer, reader, payload.substr(0, at));
        }
    }

    const bool mutates_;
    serde::SchemaType type_ = serde::SchemaType::kAvro;
    std::deque<std::string> texts_;
    std::vector<Reference> references_;
    serde::Result<Compiled> writer_;
    serde::Result<Compiled> reader_;
    std::string schemas_;
    std::string message_;
};

TEST_CASE("the Avro cases pass") {
    CaseRunner(true).run_file(source_path("src/core/format/idl/testdata/avro.txt"));
}

TEST_CASE("the Protobuf cases pass") {
    CaseRunner(true).run_file(source_path("src/core/format/idl/testdata/protobuf.txt"));
}

TEST_CASE("the JSON Schema cases pass, or those in the file DLOG_IDL_CASES") {
    const char* const path = std::getenv("DLOG_IDL_CASES");
    CaseRunner(false).run_file(path ? path : source_path("src/core/format/idl/testdata/json.txt"));
}

}  // namespace
}  // namespace dlog::idl
