#include "record/expectation.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "record/builder.h"

namespace dlog::record {
namespace {

RecordHeader expect(std::string_view value) {
    return {.key = as_bytes(kExpectHeader), .value = as_bytes(value)};
}

std::expected<std::optional<Offset>, std::string> read(const std::vector<RecordHeader>& headers) {
    BatchBuilder builder({});
    builder.append(Timestamp{1}, as_bytes("k"), as_bytes("v"), headers);
    const Buffer batch = builder.build().value();
    ReaderScratch scratch;
    auto reader = BatchReader::open(batch.view(), scratch);
    Record record;
    REQUIRE(reader->next(record).value());
    return read_expectation(record.headers);
}

TEST_CASE("the header names an offset, or -1 for none") {
    const RecordHeader other{.key = as_bytes("dlog-expected"), .value = as_bytes("x")};
    CHECK(read({}).value() == std::nullopt);
    CHECK(read({other}).value() == std::nullopt);
    CHECK(read({other, expect("12")}).value() == Offset(12));
    CHECK(read({expect("-1")}).value() == kNoOffset);
    CHECK(read({expect("9223372036854775807")}).value() == Offset(INT64_MAX));
}

TEST_CASE("a header that is no offset is refused, and the message shows it") {
    for (const char* const value : {"", "-2", "12 ", " 12", "+1", "0x1", "9223372036854775808"}) {
        CAPTURE(value);
        const auto expected = read({expect(value)});
        REQUIRE(!expected);
        CHECK(expected.error().contains("\"" + std::string(value) + "\""));
    }
    CHECK(!read({{.key = as_bytes(kExpectHeader), .value = std::nullopt}}));
    CHECK(read({expect("1"), expect("1")}).error().contains("twice"));
}

TEST_CASE("a program reads a conflict back from its message, within other text too") {
    const std::vector<Conflict> conflicts{
        {.key = "user-7", .expected = Offset(12), .actual = Offset(15)},
        {.key = "", .expected = kNoOffset, .actual = Offset(0)},
        {.key = "k", .expected = Offset(3), .actual = kNoOffset},
        {.key = "k", .expected = Offset(3), .actual = std::nullopt},
        {.key = "\": expected offset 1, found 2", .expected = Offset(5), .actual = Offset(6)}};
    for (const Conflict& conflict : conflicts) {
        const std::string text = conflict_text(conflict);
        CHECK(find_conflict(text) == conflict);
        CHECK(find_conflict("INVALID_RECORD (" + text + ")") == conflict);
    }
    CHECK(conflict_text(conflicts[0]) ==
          "Conflict on key \"user-7\": expected offset 12, found 15. Read the key again.");
    CHECK(!find_conflict(""));
    CHECK(!find_conflict("Conflict on key \"k\": expected offset 1"));
    CHECK(!find_conflict("\": expected offset 1, found 2. Conflict on key \""));
    CHECK(!find_conflict("Conflict on key \"k\": expected offset x, found 2"));
}

TEST_CASE("long keys are cut off between characters, odd bytes are written out") {
    CHECK(short_key(as_bytes("key")) == "key");
    CHECK(short_key(as_bytes("a\n\xff")) == "a\\x0a\\xff");
    const std::string letters(59, 'a');
    CHECK(short_key(as_bytes(letters + "ü")) == letters + "…");
    CHECK(short_key(as_bytes(letters + "bc")) == letters + "b…");
}

}  // namespace
}  // namespace dlog::record
