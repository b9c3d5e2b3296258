#include "backup/sequences.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

#include "record/builder.h"
#include "schema/sequence_record.h"

namespace dlog::backup {
namespace {

struct SequenceWrite {
    std::int64_t value = 0;
    bool is_transactional = false;
};

std::optional<SequenceScan> scan_writes(const std::string& options, std::int64_t cut_end,
                                        const std::vector<SequenceWrite>& writes) {
    auto scan =
        SequenceScan::of({.name = "s", .settings = {{"sequence", options}}}, Offset(cut_end));
    for (std::size_t i = 0; scan && i < writes.size(); ++i) {
        record::BatchSpec spec;
        spec.base_offset = Offset(static_cast<std::int64_t>(i));
        spec.is_transactional = writes[i].is_transactional;
        record::BatchBuilder builder(spec);
        builder.append(Timestamp{1}, as_bytes(schema::kSequenceKey),
                       as_bytes(schema::sequence_row_json(writes[i].value, true)));
        REQUIRE(scan->take(builder.build()->view()));
    }
    return scan;
}

TEST_CASE("a restored sequence advances to the furthest value that it had from the cut on") {
    const auto furthest = [](const std::string& options, std::int64_t cut_end,
                             const std::vector<SequenceWrite>& writes) {
        return scan_writes(options, cut_end, writes).value().furthest().value_or(0);
    };
    CHECK(furthest("START 1", 2, {{5}, {6}}) == 0);
    CHECK(furthest("START 1", 1, {{5}, {6}, {7}}) == 7);
    CHECK(furthest("START 1", 1, {{5}, {6}, {1}, {2}}) == 6);
    CHECK(furthest("START 1", 1, {{5}, {1}}) == 5);
    CHECK(furthest("START 1", 2, {{90}, {5}, {6}}) == 6);
    CHECK(furthest("START 1", 2, {{90}, {1, true}, {2}}) == 90);
    CHECK(furthest("MAXVALUE 10", 1, {{5}, {6}, {1000}}) == 6);
    CHECK(furthest("INCREMENT -1", 1, {{-5}, {-6}, {-1}}) == -6);
    CHECK_FALSE(scan_writes("MAXVALUE 10 CYCLE", 1, {}));
    CHECK_FALSE(scan_writes("", 1, {}));
}

TEST_CASE("a value beyond the backup's snapshot is appended to the ending") {
    SequenceScan scan = scan_writes("START 1", 2, {{5}, {6}}).value();
    Ending ending{.whole_end = Offset(2), .end = Offset(2)};
    scan.advance(ending, Timestamp{1});
    CHECK(ending.tail.empty());
    scan.add_later(9);
    scan.advance(ending, Timestamp{1});
    REQUIRE(ending.end == Offset(3));
    SequenceScan restored = scan_writes("START 1", 2, {}).value();
    REQUIRE(restored.take(ending.tail.at(0).view()));
    CHECK(restored.furthest() == 9);
}

}  // namespace
}  // namespace dlog::backup
