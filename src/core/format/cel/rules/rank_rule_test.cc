#include "cel/rules/rank_rule.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/rank.h"

namespace dlog::rules {
namespace {

std::expected<Rank, std::string> rank_by(std::string text, std::string_view value,
                                         const std::vector<RankHeader>& headers = {}) {
    const auto strategy = compile_strategy({CompactionStrategy::Kind::kRule, std::move(text)});
    if (!strategy) return std::unexpected(strategy.error());
    const auto rank = strategy->rule->rank(value, headers);
    CHECK(rank_of(*strategy, {.value = value, .headers = headers}) == rank.value_or(kLowestRank));
    return rank;
}

TEST_CASE("a compaction rule orders integers, doubles, bools and timestamps") {
    Rank before = kLowestRank;
    for (const char* const number :
         {"-1e300", "-2", "-1.5", "false", "0.5", "true", "2", "1e300"}) {
        const Rank rank = rank_by("value", number).value();
        CHECK(rank > before);
        before = rank;
    }
    CHECK(rank_by("-value.price", R"({"price":5})") == rank_by("-5.0", ""));
    CHECK(rank_by("timestamp(value)", R"("2026-01-01T00:00:00.000001Z")").value() >
          rank_by("timestamp(value)", R"("2026-01-01T01:00:00+01:00")").value());
}

TEST_CASE("a compaction rule sees the last of repeated headers, and none of DLog's") {
    const std::vector<RankHeader> headers = {{"v", "1"}, {"dlog-expect", "7"}, {"v", "2"}};
    CHECK(rank_by("int(headers.v)", "not JSON", headers) == rank_of_double(2));
    CHECK(rank_by("'dlog-expect' in headers", "", headers) == rank_of_double(0));
}

TEST_CASE("a compaction rule gives no rank that is inexact, or that readers could disagree on") {
    CHECK(rank_by("value", "9007199254740993").error().contains("2^53"));
    CHECK(rank_by("value", R"("5")").error().contains("string"));
    CHECK(!rank_by("0.0 / 0.0", "1"));
    CHECK(!rank_by("value.n", "{}"));
    CHECK(!rank_by("value.n > 0 || true", std::string_view("\0\0\0\0\1", 5)));
    for (const char* const text : {"timestamp", "key", "partition"}) CHECK(!rank_by(text, "1"));
}

}  // namespace
}  // namespace dlog::rules
