#include "consensus/raft/failure_detector.h"

#include <doctest/doctest.h>

namespace dlog::consensus::raft {
namespace {

constexpr NodeId kA{1};
constexpr NodeId kB{2};

/// Two nodes with unrelated clocks, and the messages between them.
struct Pair {
    Instant now{5'000'000'000};
    FailureDetector a{1, {}};
    FailureDetector b{1, {}};

    Pair() {
        a.set_nodes(std::vector{kB});
        b.set_nodes(std::vector{kA});
    }
    [[nodiscard]] Instant clock_b() const { return now + seconds(1'000); }

    void pass(const FailureDetector::Effects& effects, bool is_from_a) {
        for (const FailureDetector::Outgoing& outgoing : effects.heartbeats) {
            ++heartbeats;
            if (is_from_a ? is_a_heard : is_b_heard) {
                const FailureDetector::Effects next =
                    is_from_a ? b.received(clock_b(), kA, outgoing.heartbeat)
                              : a.received(now, kB, outgoing.heartbeat);
                changes += static_cast<int>(next.changed.size());
                pass(next, !is_from_a);
            }
        }
    }
    void run(Duration span) {
        for (const Instant end = now + span; now < end; now = now + milliseconds(5)) {
            const FailureDetector::Effects of_a = a.tick(now);
            const FailureDetector::Effects of_b = b.tick(clock_b());
            changes += static_cast<int>(of_a.changed.size() + of_b.changed.size());
            pass(of_a, true);
            pass(of_b, false);
        }
    }

    bool is_a_heard = true;
    bool is_b_heard = true;
    int changes = 0;
    int heartbeats = 0;
};

TEST_CASE("nodes that hear each other support each other, and nothing changes after that") {
    Pair pair;
    pair.run(milliseconds(100));
    CHECK(pair.a.peers().of(kB).is_supported);
    CHECK(pair.b.peers().of(kA).is_supported);
    CHECK(pair.a.peers().of(kB).granted == pair.b.peers().of(kA).support);
    pair.changes = 0;
    pair.run(seconds(10));
    CHECK(pair.changes == 0);
    CHECK(pair.a.peers().of(kB).granted_until > pair.now);
}

TEST_CASE("what was promised has run out by the promised one's clock before it is withdrawn") {
    Pair pair;
    pair.run(seconds(1));
    pair.is_a_heard = false;
    while (pair.b.peers().of(kA).is_supported) pair.run(milliseconds(5));
    CHECK(pair.a.peers().of(kB).granted_until < pair.now);
}

TEST_CASE("a peer that sends heartbeats but echoes none counts as failed until it does") {
    Pair pair;
    pair.run(seconds(1));
    pair.is_a_heard = false;
    pair.run(seconds(1));
    CHECK(pair.a.peers().of(kB).is_supported);
    pair.run(seconds(1));
    CHECK(!pair.a.peers().of(kB).is_supported);
    pair.changes = 0;
    pair.run(seconds(10));
    CHECK(pair.changes == 0);
    pair.is_a_heard = true;
    pair.run(milliseconds(200));
    CHECK(pair.a.peers().of(kB).granted == pair.b.peers().of(kA).support);
    CHECK(pair.b.peers().of(kA).granted == pair.a.peers().of(kB).support);
}

TEST_CASE("nodes without a common group hear less of each other and are missed later") {
    Pair pair;
    pair.run(seconds(1));
    const auto count = [&] {
        const int before = pair.heartbeats;
        pair.run(seconds(3));
        return pair.heartbeats - before;
    };
    const int close = count();
    pair.a.set_close(pair.now, {});
    // The peer's lease is still valid.
    pair.run(seconds(1));
    CHECK(pair.b.peers().of(kA).is_supported);
    pair.b.set_close(pair.clock_b(), {});
    pair.run(seconds(1));
    CHECK(count() < close / 4);
    CHECK(pair.a.peers().of(kB).granted == 0);

    pair.is_a_heard = false;
    pair.run(seconds(1));
    CHECK(pair.b.peers().of(kA).is_supported);
    pair.run(seconds(1));
    CHECK(!pair.b.peers().of(kA).is_supported);
}

TEST_CASE("nodes that come to share a group are promised no more than close ones, at once") {
    Pair pair;
    pair.run(seconds(1));
    pair.a.set_close(pair.now, {});
    pair.b.set_close(pair.clock_b(), {});
    pair.run(seconds(3));
    pair.a.set_close(pair.now, std::vector{kB});
    pair.run(milliseconds(50));
    pair.b.set_close(pair.clock_b(), std::vector{kA});
    pair.run(milliseconds(10));
    const PeerState& promised = pair.a.peers().of(kB);
    CHECK(promised.granted == pair.b.peers().of(kA).support);
    CHECK(promised.granted_until > pair.now);
    CHECK(promised.granted_until < pair.now + milliseconds(300));
    pair.is_a_heard = false;
    while (pair.b.peers().of(kA).is_supported) pair.run(milliseconds(5));
    CHECK(promised.granted_until < pair.now);
}

TEST_CASE("a process that starts anew supports under numbers that the one before never had") {
    FailureDetector before(3, {});
    FailureDetector after(4, {});
    const NodeId others[] = {kB};
    before.set_nodes(others);
    after.set_nodes(others);
    CHECK(after.peers().of(kB).support > before.peers().of(kB).support + 1'000'000);
}

TEST_CASE("support that comes back has another number: promises under the old one are void") {
    Pair pair;
    pair.run(seconds(1));
    const std::uint64_t before = pair.a.peers().of(kB).granted;
    pair.is_a_heard = false;
    pair.run(seconds(1));
    CHECK(pair.a.peers().of(kB).granted == 0);
    pair.is_a_heard = true;
    pair.run(seconds(1));
    CHECK(pair.a.peers().of(kB).granted > before);
}

TEST_CASE("a new process starts with new numbers on both sides") {
    Pair pair;
    pair.run(seconds(1));
    const std::uint64_t before = pair.b.peers().of(kA).support;
    pair.a = FailureDetector(2, {});
    pair.a.set_nodes(std::vector{kB});
    pair.run(milliseconds(100));
    CHECK(pair.b.peers().of(kA).incarnation == 2);
    CHECK(pair.b.peers().of(kA).support > before);
    CHECK(pair.a.peers().of(kB).granted == pair.b.peers().of(kA).support);
}

TEST_CASE(
    "a process that says who it is before its first heartbeat ends what was known of the one "
    "before") {
    Pair pair;
    pair.run(seconds(1));
    const PeerState before = pair.b.peers().of(kA);
    CHECK(pair.b.met(kA, 2).changed == std::vector{kA});
    const PeerState after = pair.b.peers().of(kA);
    CHECK(after.incarnation == 2);
    CHECK(after.support > before.support);
    CHECK(!after.is_supported);
    CHECK(after.granted == 0);
    CHECK(pair.b.met(kA, 2).changed.empty());
    CHECK(pair.b.met(kA, 1).changed.empty());
    CHECK(pair.b.met(NodeId(7), 1).changed.empty());
    CHECK(pair.b.peers().of(kA) == after);
    pair.a = FailureDetector(2, {});
    pair.a.set_nodes(std::vector{kB});
    pair.run(milliseconds(100));
    CHECK(pair.b.peers().of(kA).is_supported);
    CHECK(pair.b.peers().of(kA).support == after.support);
}

TEST_CASE("a node's phase is known at once, and begins anew with its next process") {
    Pair pair;
    pair.run(seconds(1));
    CHECK(pair.b.peers().of(kA).phase == NodePhase::kStarting);
    pair.changes = 0;
    for (const NodePhase phase : {NodePhase::kServing, NodePhase::kStopping}) {
        pair.a.set_phase(pair.now, phase);
        pair.pass(pair.a.tick(pair.now), true);
        CHECK(pair.b.peers().of(kA).phase == phase);
    }
    CHECK(pair.changes == 2);
    // A reordered heartbeat does not revert any state.
    const Heartbeat late{.incarnation = 1, .to_incarnation = 1, .phase = NodePhase::kServing};
    CHECK(pair.b.received(pair.clock_b(), kA, late).changed.empty());
    CHECK(pair.b.peers().of(kA).phase == NodePhase::kStopping);
    pair.a = FailureDetector(2, {});
    pair.a.set_nodes(std::vector{kB});
    pair.run(milliseconds(100));
    CHECK(pair.b.peers().of(kA).phase == NodePhase::kStarting);
}

TEST_CASE("a heartbeat of a process that is gone, or of a stranger, changes nothing") {
    Pair pair;
    pair.a = FailureDetector(2, {});
    pair.a.set_nodes(std::vector{kB});
    pair.run(seconds(1));
    const PeerState before = pair.b.peers().of(kA);
    const Heartbeat old{.incarnation = 1, .to_incarnation = 1, .support = 9, .sent_at = pair.now};
    CHECK(pair.b.received(pair.clock_b(), kA, old).changed.empty());
    CHECK(pair.b.peers().of(kA) == before);
    CHECK(pair.b.received(pair.clock_b(), NodeId(7), old).heartbeats.empty());
    CHECK(!pair.b.peers().of(NodeId(7)).is_supported);
}

TEST_CASE("a heartbeat that was overtaken extends nothing") {
    Pair pair;
    pair.run(seconds(1));
    const PeerState before = pair.a.peers().of(kB);
    Heartbeat late{.incarnation = 1,
                   .to_incarnation = 1,
                   .support = before.granted + 5,
                   .support_for = seconds(900),
                   .sent_at = pair.clock_b() - seconds(1),
                   .echo = pair.now};
    CHECK(pair.a.received(pair.now, kB, late).changed.empty());
    PeerState after = pair.a.peers().of(kB);
    after.heard_at = before.heard_at;
    CHECK(after == before);
}

}  // namespace
}  // namespace dlog::consensus::raft
