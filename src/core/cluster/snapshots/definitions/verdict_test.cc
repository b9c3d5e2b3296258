#include "snapshots/definitions/verdict.h"

#include <doctest/doctest.h>

#include <tuple>

namespace dlog::definitions {
namespace {

constexpr metadata::ChangeId kChange{7, 7};
constexpr KnownDefinition kPendingThird{3, kChange, HybridTime(100)};

TEST_CASE("a leader serves only its own version, and only once it has caught up") {
    for (const auto& [version, is_caught_up, verdict] : {std::tuple(2, true, Verdict::kOutdated),
                                                         {2, false, Verdict::kOutdated},
                                                         {3, true, Verdict::kServe},
                                                         {3, false, Verdict::kBehind},
                                                         {4, true, Verdict::kBehind}}) {
        const KnownDefinition known{.version = 3, .is_caught_up = is_caught_up};
        CHECK(judge_append(known, {.version = version}) == verdict);
        CHECK(judge_cut(known, version, HybridTime(1)) == verdict);
    }
}

TEST_CASE("a pending change admits only its own rows") {
    CHECK(judge_append(kPendingThird, {3, kChange}) == Verdict::kServe);
    CHECK(judge_append(kPendingThird, {3, {}}) == Verdict::kOutdated);
    CHECK(judge_append(kPendingThird, {3, {8, 8}}) == Verdict::kOutdated);
    CHECK(judge_append(kPendingThird, {4, {}}) == Verdict::kBehind);
}

TEST_CASE("a pending change holds back only the snapshots after its prepare") {
    CHECK(judge_cut(kPendingThird, 3, HybridTime(100)) == Verdict::kServe);
    CHECK(judge_cut(kPendingThird, 3, HybridTime(101)) == Verdict::kPending);
}

}  // namespace
}  // namespace dlog::definitions
