#include "storage/timestamps/commit_index.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "storage/checkpoint.h"
#include "storage/timestamps/clock_state.h"
#include "storage/timestamps/cut.h"

namespace dlog::storage {
namespace {

CommitEntry timed(std::int64_t end, std::int64_t earliest, std::int64_t latest) {
    return {.end = Offset(end), .earliest = HybridTime(earliest), .latest = HybridTime(latest)};
}
CommitEntry timed(std::int64_t end, std::int64_t time) {
    return timed(end, time, time);
}

CutResult cut_of(const CommitIndex& index, std::int64_t time) {
    CutFinder finder{HybridTime(time)};
    finder.add(index.recent());
    return finder.finish({});
}

/// A log with one record per offset, and its commit index with the files in memory.
struct TimedLogModel {
    struct Item {
        HybridTime time;
        ProducerId producer = kNoProducer;
        bool is_marker = false;
        HybridTime commit_time = {};
    };

    void append(Random& random) {
        const Offset offset(static_cast<std::int64_t>(items.size()));
        now = now + random.between(0, 3);
        Item item{.time = now};
        // The last producer ends its transactions rarely, so they span files.
        const ProducerId producer(random.between(0, 3));
        const auto found = open.find(producer);
        if (found != open.end() && random.chance(1, producer.value == 3 ? 2000 : 4)) {
            const HybridTime commit(random.between(written[producer].value + 1, now.value + 1));
            item = {now = now + 2, producer, true, random.chance(3, 4) ? commit : HybridTime{}};
            index.add_transaction({.producer_id = producer,
                                   .first_offset = found->second,
                                   .marker_offset = offset,
                                   .commit_time = item.commit_time});
            open.erase(found);
        } else if (random.chance(2, 3)) {
            item.producer = producer;
            open.try_emplace(producer, offset);
            written[producer] = now;
        }
        items.push_back(item);
        index.add({.end = offset + 1, .earliest = now, .latest = now});
    }

    void seal() {
        std::optional<Offset> first;
        for (const auto& [producer, start] : open) first = std::min(first.value_or(start), start);
        const auto seal = index.plan_seal(index.end(), first);
        if (!seal) return;
        std::string& file = files[seal->file.start];
        REQUIRE(file.size() == seal->position);
        file += as_text(seal->block.view());
        index.sealed(seal->file);
        index = CommitIndex::decode(as_bytes(index.encode())).value();
    }

    /// The definition: a transaction that is open at the end is hidden unless it has committed.
    [[nodiscard]] PartitionCut expected_cut(HybridTime time) const {
        std::map<ProducerId, Offset> hidden;
        PartitionCut cut;
        std::size_t at = 0;
        for (; at < items.size() && items[at].time <= time; ++at, ++cut.end) {
            if (items[at].is_marker) {
                hidden.erase(items[at].producer);
            } else if (items[at].producer != kNoProducer) {
                hidden.try_emplace(items[at].producer, cut.end);
            }
        }
        for (const auto& [producer, first] : hidden) {
            std::size_t end = at;
            while (end < items.size() &&
                   !(items[end].is_marker && items[end].producer == producer)) {
                ++end;
            }
            const HybridTime commit = end < items.size() ? items[end].commit_time : HybridTime{};
            if (commit == HybridTime{} || commit > time) cut.excluded.push_back({first, producer});
        }
        std::ranges::sort(cut.excluded);
        cut.stable = cut.excluded.empty() ? cut.end : cut.excluded.front().first_offset;
        return cut;
    }

    std::vector<Item> items;
    std::map<ProducerId, Offset> open;
    std::map<ProducerId, HybridTime> written;
    HybridTime now{10};
    CommitIndex index;
    std::map<Offset, std::string> files;
};

TEST_CASE("a cut over sealed and recent entries equals the cut of a model") {
    for (std::uint64_t seed = 0; seed < 4; ++seed) {
        Random random(seed);
        TimedLogModel model;
        // Each block is decoded as a page of its own, so that cuts cross many pages.
        std::vector<CommitPage> pages;
        for (int i = 0; i < 3000; ++i) {
            model.append(random);
            if (!random.chance(1, 50)) continue;
            const std::size_t before = model.files[Offset(0)].size();
            model.seal();
            const ByteView block = as_bytes(model.files[Offset(0)]).subspan(before);
            if (!block.empty()) pages.push_back(decode_commit_file(block).value());
        }
        REQUIRE(pages.size() > 1);
        CHECK(model.index.recent().entries.size() < 2 * CommitIndex::kSealEntries);
        if (seed % 2 == 1) pages = {decode_commit_file(as_bytes(model.files[Offset(0)])).value()};
        pages.push_back(model.index.recent());
        std::vector<TransactionStart> open;
        for (const auto& [producer, first] : model.open) open.push_back({first, producer});
        for (int i = 0; i < 150; ++i) {
            const HybridTime time(random.between(0, model.now.value + 5));
            CutFinder finder(time);
            for (const CommitPage& page : pages) finder.add(page);
            REQUIRE(finder.finish(open) == model.expected_cut(time));
        }
    }
}

TEST_CASE("a cut inside a gap fails and names the nearest timestamps") {
    CommitIndex index;
    index.add(timed(2, 10));
    index.add(timed(5, 20, 30));
    index.add(timed(6, 31));
    CHECK(cut_of(index, 19)->end == Offset(2));
    CHECK(cut_of(index, 20).error() == CommitGap{HybridTime(20), HybridTime(30)});
    CHECK(!cut_of(index, 29));
    CHECK(cut_of(index, 30)->end == Offset(5));
}

TEST_CASE("a copied marker's commit timestamp is ignored") {
    CommitIndex index;
    index.add(timed(1, 10));
    index.add_transaction({.producer_id = ProducerId(7),
                           .first_offset = Offset(0),
                           .marker_offset = Offset(2),
                           .commit_time = HybridTime(5)});
    CommitEntry copied = timed(3, 20);
    copied.is_copy = true;
    index.add(copied);
    CHECK(cut_of(index, 15)->stable == Offset(0));
    CHECK(cut_of(index, 20)->stable == Offset(3));
}

TEST_CASE("a follower narrows its gap with later entries, and fills it from the leader") {
    CommitIndex index;
    index.add(timed(2, 10));
    index.add(timed(6, 10, 900));
    index.add_replicated({.start = Offset(6), .entries = {timed(7, 50)}}, Offset(7), {});
    CHECK(index.recent().entries[1] == timed(6, 10, 50));
    CHECK(index.refill_start() == Offset(2));
    CHECK(!index.refill({.start = Offset(3), .entries = {timed(6, 40)}}));
    CHECK(index.refill({.start = Offset(2), .entries = {timed(3, 20)}}));
    CHECK(index.refill_start() == Offset(3));
    CHECK(index.refill({.start = Offset(3), .entries = {timed(4, 30), timed(7, 35, 70)}}));
    CHECK(!index.refill_start());
    CHECK(index.recent().entries ==
          std::vector{timed(2, 10), timed(3, 20), timed(4, 30), timed(6, 35, 50), timed(7, 50)});
}

TEST_CASE("entries that await a refill are not sealed, and truncation reaches into files") {
    CommitIndex index;
    index.add(timed(1, 1, 2));
    for (std::int64_t end = 2; end <= 1000; ++end) index.add(timed(end, end * 10));
    CHECK(!index.plan_seal(index.end(), {}));
    index.abandon_refill();
    CHECK(!index.plan_seal(Offset(100), {}));
    index.sealed(index.plan_seal(index.end(), {})->file);
    index.truncate_end(Offset(100));
    CHECK(index.end() == Offset(100));
    for (std::int64_t end = 101; end <= 1000; ++end) index.add(timed(end, end * 100));
    const auto seal = index.plan_seal(index.end(), {});
    CHECK(seal->file.start == Offset(100));
    index.sealed(seal->file);
    index.truncate_start(Offset(100));
    CHECK(index.files().size() == 1);
    index.truncate_start(Offset(1000));
    CHECK(index.files().empty());
    CHECK(index.latest() == HybridTime(100'000));
}

TEST_CASE("the transactions of one large append are sealed in bounded blocks") {
    constexpr std::int64_t kCount = 50'000;
    CommitIndex index;
    for (std::int64_t i = 0; i < kCount; ++i) {
        index.add_transaction({.producer_id = ProducerId(1),
                               .first_offset = Offset(2 * i),
                               .marker_offset = Offset(2 * i + 1)});
    }
    index.add(timed(2 * kCount, 10));
    std::size_t sealed = 0;
    while (const auto seal = index.plan_seal(index.end(), {})) {
        CHECK(seal->block.size() < 256 << 10);
        sealed += decode_commit_file(seal->block.view())->transactions.size();
        index.sealed(seal->file);
    }
    CHECK(index.recent().transactions.size() < 4096);
    CHECK(sealed + index.recent().transactions.size() == kCount);
    CHECK(CommitIndex::decode(as_bytes(index.encode()))->recent() == index.recent());
}

TEST_CASE("a checkpoint has the commit index only once a batch has a timestamp") {
    LogImage image = empty_image();
    image.segments = {{.base_offset = Offset(0), .end_offset = Offset(9), .size_bytes = 500}};
    const Buffer before = encode_checkpoint(image);
    image.commit_index.add(timed(9, 0));
    CHECK(as_text(encode_checkpoint(image).view()) == as_text(before.view()));
    CHECK(decode_checkpoint(before.view())->commit_index.recent() == image.commit_index.recent());
    image.commit_index.truncate_end(Offset(4));
    image.commit_index.add(timed(9, 5, 77));
    const auto decoded = decode_checkpoint(encode_checkpoint(image).view());
    CHECK(decoded->commit_index.recent() == image.commit_index.recent());
    CHECK(decoded->commit_index.refill_start() == Offset(4));
}

TEST_CASE("a changed commit index is rejected or keeps its invariants") {
    Random random(1);
    TimedLogModel model;
    for (int i = 0; i < 40; ++i) model.append(random);
    const std::string valid = model.index.encode();
    for (int i = 0; i < 2000; ++i) {
        std::string changed = valid;
        changed[random.below(changed.size())] = static_cast<char>(random.next());
        const auto index = CommitIndex::decode(as_bytes(changed));
        if (!index) continue;
        REQUIRE(CommitIndex::decode(as_bytes(index->encode()))->recent() == index->recent());
        (void)cut_of(*index, 30);
    }
}

TEST_CASE("a torn write of a clock file leaves the previous state") {
    const ClockState first{.sequence = 1, .window = {HybridTime(1), HybridTime(2)}};
    const ClockState second{
        .sequence = 2, .window = {HybridTime(3), HybridTime(4)}, .crashes = {first.window}};
    std::string file(as_text(encode_clock_slot(first).view()));
    CHECK(decode_clock_file(as_bytes(file).first(100)) == ClockState{});
    file += as_text(encode_clock_slot(second).view());
    CHECK(decode_clock_file(as_bytes(file)) == second);
    file[kClockSlotBytes + 20] ^= 1;
    CHECK(decode_clock_file(as_bytes(file)) == first);
    file[20] ^= 1;
    CHECK(!decode_clock_file(as_bytes(file)));
}

TEST_CASE("the clock follows a suspension, a downtime and its first setting, but no larger jump") {
    const auto year = [](double number) {
        return seconds(static_cast<std::int64_t>((number - 1970) * 365 * 86'400));
    };
    ClockJumpFilter filter(Instant{}, HybridTime(year(2026).ns));
    const auto follow = [&](double number) { return filter.filter(Instant{}, year(number), {}); };
    CHECK(follow(2099) == year(2026));
    CHECK(follow(1970) == year(1970));
    CHECK(follow(2028) == year(2028));
    CHECK(follow(2028.05) == year(2028.05));
    CHECK(follow(2029) == year(2028.05));
    CHECK(follow(2021) == year(2021));
    CHECK(follow(2028.1) == year(2028.1));

    filter = {};
    CHECK(follow(1970) == year(1970));
    CHECK(follow(2026) == year(2026));
    CHECK(follow(2027) == year(2026));
}

TEST_CASE("the floor of an earlier crash still applies after many later ones") {
    ClockState state;
    for (std::int64_t crash = 1; crash <= 40; ++crash) {
        state.inherit({.window = {HybridTime(crash * 100), HybridTime(crash * 100 + 5)}});
    }
    CHECK(state.crashes.size() == ClockState::kCrashesMax);
    CHECK(state.window.ceiling == HybridTime(4005));
    CHECK(state.floor_after(HybridTime(7)) == HybridTime(100));
    CHECK(state.floor_after(HybridTime(3950)) == HybridTime(4000));
    CHECK(state.floor_after(HybridTime(4002)) == HybridTime(4002));
}

}  // namespace
}  // namespace dlog::storage
