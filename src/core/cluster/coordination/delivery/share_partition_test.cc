#include "coordination/delivery/share_partition.h"

#include <doctest/doctest.h>

#include <map>
#include <set>

#include "base/random.h"
#include "coordination/delivery/share_session.h"

namespace dlog::delivery {
namespace {

using protocol::ErrorCode;
using Ranges = std::vector<RecordRange>;
using enum AcknowledgeType;
using enum RecordState;

/// A log of batches of ten records, and a share partition over it.
struct Queue {
    explicit Queue(Limits queue_limits = {}) : limits(queue_limits), state({}, limits) {
        for (std::int64_t first = 0; first < 200; first += 10) log.push_back({first, first + 9});
    }
    Acquisition fetch(Demand demand) {
        const auto from = state.next_to_deliver();
        if (!from) return {};
        const auto begin = std::ranges::lower_bound(log, *from, {}, &BatchSpan::last);
        return state.acquire(now, demand, *from, {begin, log.end()});
    }
    Ranges fetch(std::string_view member, std::int64_t count, bool is_strict = false) {
        return fetch({.member_id = member, .records_max = count, .is_strict = is_strict}).ranges;
    }
    ErrorCode acknowledge(std::string_view member, std::int64_t first, std::int64_t last,
                          AcknowledgeType type) {
        const std::int8_t types[] = {std::to_underlying(type)};
        const Acknowledgement one[] = {{first, last, types}};
        return state.acknowledge(now, member, one);
    }
    void fail_over() {
        const Progress progress = state.progress();
        const auto stored = decode_progress(progress.start_offset(), encode_progress(progress));
        REQUIRE(stored == progress);
        state = SharePartition(*stored, limits);
    }

    Limits limits;
    SharePartition state;
    std::vector<BatchSpan> log;
    Instant now{1};
};

TEST_CASE("members get whole batches, or exactly as many records as they request (KIP-1206)") {
    Queue queue;
    CHECK(queue.fetch("a", 15) == Ranges{{0, 19, 1, kAcquired}});
    CHECK(queue.fetch("b", 15, true) == Ranges{{20, 34, 1, kAcquired}});
    CHECK(queue.fetch("a", 1) == Ranges{{35, 39, 1, kAcquired}});
}

TEST_CASE("a slow record holds back the start offset, but not the delivery of later records") {
    Queue queue({.locks_max = 20});
    REQUIRE(queue.fetch("a", 100) == Ranges{{0, 19, 1, kAcquired}});
    CHECK(queue.state.next_to_deliver() == std::nullopt);
    CHECK(queue.acknowledge("a", 1, 19, kAccept) == ErrorCode::kNone);
    CHECK(queue.fetch("b", 100, true) == Ranges{{20, 38, 1, kAcquired}});
    CHECK(queue.state.progress().start_offset() == 0);
    CHECK(queue.state.progress().lag(200) == 181);
}

TEST_CASE("a lock ends at its expiry unless it is renewed, and then belongs to the next member") {
    Queue queue;
    REQUIRE(queue.fetch("a", 10).size() == 1);
    queue.now = queue.now + seconds(20);
    CHECK(queue.acknowledge("a", 0, 4, kRenew) == ErrorCode::kNone);
    queue.now = queue.state.next_expiry();
    queue.state.expire_locks(queue.now);
    CHECK(queue.fetch("b", 1) == Ranges{{5, 9, 2, kAcquired}});
    const Progress before = queue.state.progress();
    CHECK(queue.acknowledge("a", 0, 9, kAccept) == ErrorCode::kInvalidRecordState);
    CHECK(queue.state.progress() == before);
    CHECK(queue.acknowledge("a", 0, 4, kAccept) == ErrorCode::kNone);
}

TEST_CASE("a record is alone on its last delivery, and then awaits the dead-letter topic") {
    Queue queue({.delivery_count_max = 3});
    for (int i = 0; i < 2; ++i) {
        REQUIRE(queue.fetch("a", 10).size() == 1);
        queue.state.release_locks_of("a");
    }
    CHECK(queue.fetch({.member_id = "a", .records_max = 9, .has_other_records = true})
              .ranges.empty());
    const Acquisition last = queue.fetch({.member_id = "a", .records_max = 10});
    CHECK(last.is_isolated);
    CHECK(last.ranges == Ranges{{0, 0, 3, kAcquired}});
    queue.fail_over();
    CHECK(queue.state.dead_letters() == Ranges{{0, 0, 3, kExhausted}});
    CHECK(queue.state.progress().start_offset() == 0);
    CHECK(queue.state.finish_dead_letters({0, 9}) == 1);
    CHECK(queue.state.progress().start_offset() == 1);
}

TEST_CASE("markers, aborted batches and offsets that compaction removed are never delivered") {
    Queue queue;
    queue.log = {{0, 9}, {10, 10, false}, {20, 29}, {30, 1LL << 31, false}};
    CHECK(queue.fetch("a", 100) == Ranges{{0, 9, 1, kAcquired}, {20, 29, 1, kAcquired}});
    queue.state.release_locks_of("a");
    queue.log.erase(queue.log.begin());
    CHECK(queue.fetch("a", 100) == Ranges{{20, 29, 2, kAcquired}});
    CHECK(queue.acknowledge("a", 20, 29, kAccept) == ErrorCode::kNone);
    CHECK(queue.state.progress().start_offset() == (1LL << 31) + 1);
}

TEST_CASE("retention and truncation discard the state of their offsets") {
    Queue queue;
    REQUIRE(queue.fetch("a", 30).size() == 1);
    queue.state.discard_before(5);
    queue.state.truncate(25);
    CHECK(queue.state.progress() == Progress{25, kNoEpoch, {{5, 24, 1, kAcquired}}});
    queue.state.discard_before(50);
    CHECK(queue.state.progress() == Progress{50});
}

TEST_CASE("a huge batch is acquired in parts") {
    Queue queue;
    queue.log = {{0, 999'999}};
    CHECK(queue.fetch("a", 500) == Ranges{{0, kUnfinishedMax - 1, 1, kAcquired}});
    CHECK(queue.fetch("b", 500).empty());
}

TEST_CASE("malformed acknowledgements and stored states are rejected") {
    Queue queue;
    REQUIRE(queue.fetch("a", 10).size() == 1);
    const std::int8_t one[] = {1};
    const std::int8_t two[] = {1, 5};
    const std::vector<std::vector<Acknowledgement>> cases = {{{-1, 2, one}},
                                                             {{3, 2, one}},
                                                             {{0, 2, two}},
                                                             {{0, 1, two}},
                                                             {{0, INT64_MAX, one}},
                                                             {{0, 0, {}}},
                                                             {{0, 4, one}, {4, 5, one}}};
    for (const auto& all : cases) {
        CHECK(queue.state.acknowledge(queue.now, "a", all) == ErrorCode::kInvalidRequest);
    }
    const std::string stored = encode_progress(queue.state.progress());
    CHECK_FALSE(decode_progress(1, stored));
    for (std::size_t size = 1; size < stored.size(); ++size) {
        CHECK_FALSE(decode_progress(0, stored.substr(0, size)));
    }
    CHECK_FALSE(decode_progress(0, encode_progress({5, kNoEpoch, {{0, 9, 1, kAvailable}}})));
}

TEST_CASE("under random use, each record ends exactly once: accepted or dead-lettered") {
    for (std::uint64_t seed = 0; seed < 50; ++seed) {
        CAPTURE(seed);
        Random random(seed);
        Queue queue({.delivery_count_max = 4, .locks_max = 35});
        std::map<std::int64_t, std::string> holders;
        std::map<std::int64_t, std::int16_t> counts;
        std::set<std::int64_t> ended;
        for (int step = 0; ended.size() < 200; ++step) {
            REQUIRE(step < 20'000);
            const std::string member(1, static_cast<char>('a' + random.below(3)));
            const std::uint64_t choice = random.below(100);
            if (choice < 30) {
                const auto wanted = static_cast<std::int64_t>(1 + random.below(25));
                for (const RecordRange& range : queue.fetch(member, wanted, choice < 15)) {
                    for (std::int64_t offset = range.first; offset <= range.last; ++offset) {
                        REQUIRE(
                            (!ended.contains(offset) && holders.emplace(offset, member).second));
                        REQUIRE((range.delivery_count == ++counts[offset] && counts[offset] <= 4));
                    }
                }
            } else if (choice < 97 && !holders.empty()) {
                const auto held = std::next(
                    holders.begin(), static_cast<std::ptrdiff_t>(random.below(holders.size())));
                const AcknowledgeType type = choice < 80   ? kAccept
                                             : choice < 93 ? kRelease
                                                           : kReject;
                REQUIRE(queue.acknowledge("other", held->first, held->first, type) !=
                        ErrorCode::kNone);
                REQUIRE(queue.acknowledge(held->second, held->first, held->first, type) ==
                        ErrorCode::kNone);
                if (type == kAccept) REQUIRE(ended.insert(held->first).second);
                holders.erase(held);
            } else if (choice == 97) {
                queue.fail_over();
                holders.clear();
            } else {
                for (const RecordRange& range : queue.state.dead_letters()) {
                    REQUIRE(queue.state.finish_dead_letters(range) == range.count());
                    for (std::int64_t offset = range.first; offset <= range.last; ++offset) {
                        REQUIRE(ended.insert(offset).second);
                    }
                }
            }
        }
        CHECK(queue.state.progress() == Progress{200});
    }
}

TEST_CASE("a session accepts consecutive epochs, and rotates its partitions") {
    ShareSession session;
    CHECK(session.advance(0) == ErrorCode::kNone);
    CHECK(session.advance(2) == ErrorCode::kInvalidShareSessionEpoch);
    CHECK(session.advance(1) == ErrorCode::kNone);
    const std::vector<TopicPartition> three = {{{1, 1}, 0}, {{1, 1}, 1}, {{1, 1}, 2}};
    REQUIRE(session.update(three, std::span(three).last(1), 3));
    CHECK(session.fetch_order() == std::vector{three[0], three[1]});
    CHECK(session.fetch_order() == std::vector{three[1], three[0]});
    CHECK_FALSE(session.update(std::vector<TopicPartition>{{{2, 2}, 0}}, {}, 2));
}

}  // namespace
}  // namespace dlog::delivery
