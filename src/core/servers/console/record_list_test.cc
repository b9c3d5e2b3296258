#include "console/record_list.h"

#include <doctest/doctest.h>

#include <string>

namespace dlog::console {
namespace {

record::Record record_of(std::int64_t time_ms, std::string_view value, std::string_view key = "k") {
    return {.offset = Offset{time_ms},
            .timestamp = Timestamp{time_ms},
            .key = as_bytes(key),
            .value = as_bytes(value),
            .headers = {}};
}

TEST_CASE("a text is found in keys and values in any case, and a key only as a whole") {
    CHECK(Filter("oSLo").takes(record_of(0, "in OSLO")));
    CHECK(Filter("c-1").takes(record_of(0, "", "C-17")));
    CHECK(Filter("key:C-17").takes(record_of(0, "", "C-17")));
    CHECK_FALSE(Filter("key:c-17").takes(record_of(0, "key:c-17", "C-17")));
    CHECK_FALSE(Filter("key:C-1").takes(record_of(0, "", "C-17")));
    CHECK(Filter("").takes(record::Record{}));
    CHECK_FALSE(Filter("key:").takes(record::Record{}));
}

TEST_CASE("a text is found in the name or value of any header") {
    record::Record record = record_of(0, "parcel");
    // Lengths are zigzag varints: id=null, id=r-47.
    record.headers = {as_bytes("\x04id\x01\x04id\x08r-47"), 2};
    CHECK(Filter("R-47").takes(record));
    CHECK(Filter("id").takes(record));
    CHECK_FALSE(Filter("r-48").takes(record));
}

TEST_CASE("a text is found where two pieces of a long value meet") {
    constexpr std::size_t kPiece = 256 << 10;
    for (std::size_t at = kPiece - 4; at <= kPiece; ++at) {
        CHECK(Filter("abc").takes(record_of(0, std::string(at, 'x') + "ABC")));
    }
}

TEST_CASE("a long value is cut between two characters, and other bytes are shown as hex") {
    const std::string value = std::string(kValueBytesShown - 1, 'x') + "€";
    CHECK(record_json(0, record_of(0, value))
              .ends_with(R"(x","_headers":{},"value_bytes":65538,"is_cut":true})"));
    CHECK(record_json(3, record_of(1, "\xff", "<\n")) ==
          R"({"_partition":3,"_offset":1,"_timestamp":"1970-01-01T00:00:00.001Z","_key":"<\n",)"
          R"("_value":{"hex":"ff"},"_headers":{},"value_bytes":1,"is_cut":false})");
}

TEST_CASE("a list keeps the newest records, within their number and their bytes") {
    RecordList few(2);
    CHECK(few.add(0, record_of(5, "five")));
    CHECK(few.add(0, record_of(3, "three")));
    CHECK_FALSE(few.add(0, record_of(2, "two")));
    CHECK(few.add(1, record_of(4, "four")));
    CHECK(few.json() == '[' + record_json(0, record_of(5, "five")) + ',' +
                            record_json(1, record_of(4, "four")) + ']');

    RecordList large(300);
    const std::string value(kValueBytesShown, 'x');
    std::int64_t time_ms = 100;
    while (large.add(0, record_of(time_ms, value))) --time_ms;
    CHECK(large.size() == RecordList::kBytesMax / kValueBytesShown - 1);
    // The record would fit, but adding it would leave a gap in the list.
    CHECK_FALSE(large.add(0, record_of(0, "small")));
}

}  // namespace
}  // namespace dlog::console
