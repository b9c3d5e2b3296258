#include "control/preferred_leader_delay.h"

#include <doctest/doctest.h>

namespace dlog::control {
namespace {

constexpr NodeId kNode{2};
constexpr Duration kMax = seconds(300);

struct Fixture {
    PreferredLeaderDelay returns{kMax};
    Instant now{1};

    Fixture() { returns.serves(kNode, now); }
    /// Takes the node down for three seconds, and returns the time from its failure until it may
    /// lead again.
    Duration wait_after_absence(bool is_in_order) {
        const Instant left = now = now + seconds(10);
        returns.leaves(kNode, is_in_order, now);
        CHECK(returns.due(kNode) == kNever);
        now = now + seconds(3);
        returns.serves(kNode, now);
        CHECK(returns.due(kNode) > now);
        return returns.due(kNode) - left;
    }
};

TEST_CASE("a node that was restarted in order leads again as soon as it serves") {
    Fixture one;
    CHECK(one.returns.due(kNode) <= one.now + seconds(1));
    CHECK(one.wait_after_absence(true) <= seconds(4));
    CHECK(one.returns.due(NodeId(3)) == kNever);
}

TEST_CASE("a node that was lost leads again when clients try it again") {
    Fixture one;
    CHECK(one.wait_after_absence(false) == kClientBackoff);
    CHECK(one.wait_after_absence(true) == kClientBackoff);
}

TEST_CASE("a node that is lost again and again waits longer each time, up to the most") {
    Fixture one;
    Duration wait;
    for (int loss = 0; loss < 20; ++loss) {
        const Duration next = one.wait_after_absence(false);
        CHECK(next >= wait);
        CHECK(next <= kMax);
        wait = next;
    }
    CHECK(wait == kMax);
    // Old failures no longer count.
    one.now = one.now + seconds(3'600);
    CHECK(one.wait_after_absence(false) == kClientBackoff);
}

TEST_CASE("what is said twice changes no wait") {
    Fixture one;
    const Instant due = one.returns.due(kNode);
    one.returns.serves(kNode, one.now + seconds(5));
    CHECK(one.returns.due(kNode) == due);
    one.returns.leaves(kNode, true, one.now + seconds(6));
    one.returns.leaves(kNode, false, one.now + seconds(7));
    one.returns.serves(kNode, one.now + seconds(8));
    CHECK(one.returns.due(kNode) == one.now + seconds(9));
}

}  // namespace
}  // namespace dlog::control
