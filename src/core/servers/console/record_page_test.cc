#include "console/record_page.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/random.h"
#include "console/record_list.h"

namespace dlog::console {
namespace {

constexpr std::int64_t kPagedOffsets = 60;

using PagedLog = std::vector<record::Record>;

/// Has offset gaps, unordered timestamps, and values of different sizes.
PagedLog random_log(Random& random, std::string_view text) {
    PagedLog log;
    for (std::int64_t offset = 0; offset < kPagedOffsets; ++offset) {
        if (random.next() % 3 == 0) continue;
        log.push_back({.offset = Offset{offset},
                       .timestamp = Timestamp{static_cast<std::int64_t>(random.next() % 50)},
                       .value = as_bytes(text.substr(0, random.next() % text.size()))});
    }
    return log;
}

/// Reads a random number of offsets, and some records beyond them, as an unfinished window does.
PagePart random_part(Random& random, std::int32_t partition, const PagedLog& log, Offset position,
                     Direction direction) {
    PagePart part(partition, direction, 7, 900);
    const bool is_forward = direction == Direction::kForward;
    for (const record::Record& record : log) {
        if ((record.offset >= position) == is_forward) part.add(record);
    }
    const auto width = static_cast<std::int64_t>(random.next() % 20);
    part.finish(
        std::clamp(position + (is_forward ? width : -width), Offset{0}, Offset{kPagedOffsets}));
    return part;
}

TEST_CASE("pages in either direction show every record once, whatever the timestamps") {
    const std::string text(1'000, 'x');
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
        Random random(seed);
        const bool is_forward = seed % 2 == 0;
        const Direction direction = is_forward ? Direction::kForward : Direction::kBackward;
        std::vector<PagedLog> logs;
        std::vector<std::string> expected;
        for (std::int32_t partition = 0; partition < 3; ++partition) {
            for (const record::Record& record : logs.emplace_back(random_log(random, text)))
                expected.push_back(record_json(partition, record));
        }
        std::vector<std::string> shown;
        PageCursor cursor(3, Offset{is_forward ? 0 : kPagedOffsets});
        while (cursor != PageCursor(3, Offset{is_forward ? kPagedOffsets : 0})) {
            std::vector<PagePart> parts;
            for (std::size_t i = 0; i < logs.size(); ++i) {
                parts.push_back(random_part(random, static_cast<std::int32_t>(i), logs[i],
                                            cursor[i], direction));
            }
            const Page page(std::move(parts), 7);
            REQUIRE(page.records.size() <= 7);
            shown.insert(shown.end(), page.records.begin(), page.records.end());
            cursor = parse_cursor(cursor_text(page.next)).value();
        }
        std::ranges::sort(expected);
        std::ranges::sort(shown);
        CHECK(shown == expected);
    }
}

TEST_CASE("a cursor is a list of offsets") {
    CHECK(parse_cursor("7.0") == PageCursor{Offset{7}, Offset{0}});
    for (const char* const wrong : {"", "7.", ".7", "x", "99999999999999999999"})
        CHECK_FALSE(parse_cursor(wrong).has_value());
}

}  // namespace
}  // namespace dlog::console
