#include "telemetry/promql/page_filters.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "telemetry/promql/blocks.h"
#include "telemetry/tsblock/block_writer.h"

namespace dlog::promql {
namespace {

struct AllPageFilters final : PageFilters {
    using PageFilters::PageFilters;

    std::optional<LabelBloom> find(const Key& key) override {
        return filters.contains(key) ? std::optional(filters[key]) : std::nullopt;
    }
    void insert(const Key& key, const LabelBloom& labels) override { filters[key] = labels; }

    std::map<Key, LabelBloom> filters;
};

struct NoStatements final : api::Source {
    Result<void> query(std::string_view /*sql*/, const api::TakeRows& /*take*/) override {
        return {};
    }
    bool is_cancelled() const override { return false; }
};

/// One value in ten is empty, which omits a label.
std::string random_label_value(Random& random, std::uint64_t count) {
    return random.chance(1, 10) ? "" : std::to_string(random.below(count));
}

tsblock::Bytes block_of_random_series(Random& random) {
    tsblock::BlockWriter writer;
    for (int i = 0; i < 3000; ++i) {
        const std::string host = random_label_value(random, 200);
        const std::string path = random_label_value(random, 20);
        const Labels labels({{kNameLabel, "up"}, {"host", host}, {"path", path}});
        writer.add(writer.series("up", labels.key(), tsblock::Kind::kFloat), tsblock::Sample{i, 1});
    }
    tsblock::Bytes block = writer.flush().value();
    tsblock::put_bytes(block, std::move(writer).finish());
    return block;
}

Filter random_label_filter(Random& random) {
    Matchers matchers;
    for (std::int64_t left = random.between(1, 2); left > 0; --left) {
        Matcher matcher{random.chance(2, 3) ? "host" : "path",
                        static_cast<Matcher::Kind>(random.below(4)),
                        random_label_value(random, 30)};
        if (matcher.is_pattern())
            matcher.value += random.chance(1, 4) ? "." : '|' + random_label_value(random, 30);
        matchers.push_back(std::move(matcher));
    }
    return Filter::make(matchers).value();
}

TEST_CASE("page filters skip only pages without a matching series") {
    Random random(1);
    const NoStatements source;
    AllPageFilters filters({1, 2});
    BlockReader plain(source);
    BlockReader filtered(source);
    filtered.use_filters(&filters);
    const tsblock::Bytes blocks[] = {block_of_random_series(random),
                                     block_of_random_series(random)};
    for (int round = 0; round < 200; ++round) {
        const Filter filter = random_label_filter(random);
        const auto series_by = [&](BlockReader& reader) {
            std::vector<std::string> keys;
            REQUIRE(reader.each_series(blocks[round % 2], {filter, 0, INT64_MAX},
                                       [&](const Labels& labels) {
                                           keys.push_back(labels.key());
                                           return Result<void>();
                                       }));
            return keys;
        };
        REQUIRE(series_by(filtered) == series_by(plain));
    }
    CHECK(filtered.skipped_pages() > 100);
}

TEST_CASE("the key of a page depends on the secret") {
    tsblock::Page page;
    page.entries = as_bytes("entries");
    CHECK(AllPageFilters({1, 2}).key_of(page) != AllPageFilters({1, 3}).key_of(page));
}

}  // namespace
}  // namespace dlog::promql
