#include "cli/records/rewind_plan.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "base/random.h"

namespace dlog::cli {
namespace {

struct Written {
    std::string key;
    std::optional<std::string> value;
    bool is_removed = false;
};
using Log = std::vector<Written>;
using State = std::map<std::string, std::string>;

/// The state that the records in [start, end) gave when they were written.
State state_at(const Log& log, std::size_t start, std::size_t end) {
    State state;
    for (const Written& one : std::span(log).subspan(start, end - start)) {
        state.erase(one.key);
        if (one.value) state[one.key] = *one.value;
    }
    return state;
}

std::optional<std::string> value_in(const State& state, const std::string& key) {
    return state.contains(key) ? std::optional(state.at(key)) : std::nullopt;
}

void compact(Log& log, std::size_t end, bool removes_deletions) {
    std::set<std::string> seen;
    while (end-- > 0) {
        log[end].is_removed =
            !seen.insert(log[end].key).second || (removes_deletions && !log[end].value);
    }
}

RewindPlan plan_of(const Log& log, std::size_t start, std::size_t cut) {
    const auto offset = [](std::size_t at) { return Offset(static_cast<std::int64_t>(at)); };
    RewindPlan plan(offset(start), offset(cut));
    for (const auto& [first, end] : {std::pair(cut, log.size()), std::pair(start, cut)}) {
        for (std::size_t at = first; at < end; ++at) {
            record::Record record{.offset = offset(at), .key = as_bytes(log[at].key)};
            if (log[at].value) record.value = as_bytes(*log[at].value);
            if (log[at].is_removed) {
                plan.add_gap(offset(at), offset(at + 1));
            } else if (at >= cut) {
                plan.add_later(record);
            } else {
                plan.add_earlier(record);
            }
        }
    }
    return plan;
}

TEST_CASE("a rewind writes exactly the keys that differ, or refuses if history may be gone") {
    std::map<HistoryLoss, int> outcomes;
    for (std::uint64_t seed = 0; seed < 2'000; ++seed) {
        CAPTURE(seed);
        Random random(seed);
        Log log(1 + random.below(30));
        for (Written& one : log) {
            one.key = std::string(random.below(6), 'k');
            if (!random.chance(1, 4)) one.value = std::string(random.below(3), 'v');
        }
        const std::size_t cut = random.below(log.size() + 1);
        const std::size_t start = random.chance(1, 4) ? random.below(cut + 1) : 0;
        const std::size_t cleaned = random.chance(1, 2) ? random.below(log.size() + 1) : 0;
        compact(log, cleaned, random.chance(1, 2));
        const bool is_protected = cleaned <= cut && random.chance(1, 2);
        RewindPlan plan = plan_of(log, start, cut);
        const HistoryLoss loss = plan.loss(is_protected);
        ++outcomes[loss];
        if (start == 0 && (is_protected || cleaned == 0)) REQUIRE(loss == HistoryLoss::kNone);
        if (loss != HistoryLoss::kNone) continue;

        State state = state_at(log, start, log.size());
        const std::vector<KeyChange> changes = plan.take_changes();
        CHECK(std::ranges::is_sorted(changes, {}, &KeyChange::source));
        for (const KeyChange& change : changes) {
            const auto latest =
                std::ranges::find(log.rbegin(), log.rend(), change.key, &Written::key);
            CHECK(change.latest.value == log.rend() - latest - 1);
            CHECK((change.kind == KeyChange::Kind::kUndelete) == !state.contains(change.key));
            const std::optional<std::string> before = value_in(state, change.key);
            state.erase(change.key);
            if (change.kind != KeyChange::Kind::kDelete) {
                state[change.key] =
                    log.at(static_cast<std::size_t>(change.source.value)).value.value();
            }
            CHECK((value_in(state, change.key) != before));
        }
        REQUIRE((state == state_at(log, start, cut)));
    }
    for (const auto& [loss, count] : outcomes) CHECK(count > 30);
    CHECK(outcomes.size() == 3);
}

TEST_CASE("a gap after the cut refuses a rewind that a raised min.compaction.lag.ms would allow") {
    Log log = {{"a", "old"}, {"a", "bad"}, {"a", "worse"}};
    compact(log, 3, false);
    CHECK(plan_of(log, 0, 1).loss(true) == HistoryLoss::kCompaction);
}

TEST_CASE("headers are part of a key's state, but its expectation is not") {
    const auto print = [](std::string_view headers, std::uint32_t count) {
        return fingerprint_of({.value = as_bytes("v"), .headers = {as_bytes(headers), count}});
    };
    // Lengths are zigzag varints.
    const std::string expectation = "\026dlog-expect\0027";
    CHECK((print(expectation, 1) == print("", 0)));
    CHECK((print(expectation + "\002a\002b", 2) == print("\002a\002b", 1)));
    CHECK((print("\002a\002b", 1) != print("\002a\002c", 1)));
}

}  // namespace
}  // namespace dlog::cli
