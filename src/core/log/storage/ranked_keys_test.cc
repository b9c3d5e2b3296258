#include "storage/ranked_keys.h"

#include <doctest/doctest.h>

#include <array>

#include "base/random.h"
#include "record/end_marker.h"
#include "storage/latest_records.h"
#include "storage/testing_compaction.h"

namespace dlog::storage {
namespace {

using StrategyKind = CompactionStrategy::Kind;
using testing::KeyedRecord;
using testing::kSecret;
using Records = std::map<Offset, KeyedRecord>;
using Table = std::map<std::string, Offset>;

constexpr std::uint64_t kKeys = 12;

/// The rule as the guide states it, without ranks.
Table winners_of(const Records& records, StrategyKind kind) {
    const auto number = [&](const KeyedRecord& record) -> std::int64_t {
        if (kind == StrategyKind::kTimestamp) return record.timestamp.ms;
        return record.value == "odd" ? INT64_MIN : std::stoi(record.value.value());
    };
    Table table;
    for (const auto& [offset, record] : records) {
        const auto held = table.find(record.key.value());
        if (!record.value) {
            table.erase(*record.key);
        } else if (held == table.end() || (kind != StrategyKind::kFirst &&
                                           number(record) >= number(records.at(held->second)))) {
            table[*record.key] = offset;
        }
    }
    return table;
}

/// Random batches of plain writers and of two transactional producers.
class History {
  public:
    History(std::uint64_t seed, StrategyKind kind, std::int64_t delete_retention_ms)
        : random(seed),
          partition({.segment_bytes = 400,
                     .retention_ms = -1,
                     .deletes_old = false,
                     .compacts = true,
                     .delete_retention_ms = delete_retention_ms,
                     .strategy = {kind}}),
          kind_(kind),
          latest_({kind}) {}

    void write() {
        const std::size_t writer = random.below(5);
        const bool is_plain = writer >= open_.size();
        if (!is_plain && !open_[writer].records.empty() && random.chance(1, 2)) return end(writer);
        std::vector<KeyedRecord> records(1 + random.below(3));
        for (KeyedRecord& record : records) {
            record = {std::to_string(random.below(kKeys)), std::to_string(random.between(-4, 4)),
                      Timestamp{random.between(1, 9)}};
            if (random.chance(1, 8)) record.value = "odd";
            if (random.chance(1, 8)) record.value.reset();
        }
        record::BatchSpec spec;
        if (!is_plain) {
            spec = {.producer_id = producer_of(writer),
                    .producer_epoch = open_[writer].epoch,
                    .base_sequence = static_cast<std::int32_t>(open_[writer].records.size()),
                    .is_transactional = true};
        }
        const Offset base = append(testing::make_keyed_batch(records, spec));
        Records& to = is_plain ? committed : open_[writer].records;
        for (std::int64_t i = 0; i < std::ssize(records); ++i)
            to[base + i] = records[static_cast<std::size_t>(i)];
    }

    void end(std::size_t writer) {
        Open& open = open_[writer];
        if (open.records.empty()) return;
        const bool is_commit = random.chance(2, 3);
        ++open.epoch.value;
        append(record::build_end_marker({.producer_id = producer_of(writer),
                                         .producer_epoch = open.epoch,
                                         .is_commit = is_commit},
                                        partition.now));
        if (is_commit) committed.merge(open.records);
        open.records.clear();
    }

    void compact(std::size_t map_bytes) {
        partition.flush();
        partition.checkpoint();
        partition.now.ms += 10;
        REQUIRE_FALSE(testing::compact(partition, {.map_bytes = map_bytes}).corruption);
    }

    /// The committed records that the log still has.
    Records left() {
        const auto read = partition.read_all(Offset{0}, Offset{1'000'000});
        Records records = testing::records_of(read.bytes, Offset{0});
        std::erase_if(records, [&](const auto& one) { return !committed.contains(one.first); });
        return records;
    }

    /// Checks conditions as the first transactional producer, which sees its own records.
    void check_expectations() const {
        Records seen = committed;
        seen.insert(open_[0].records.begin(), open_[0].records.end());
        const Table table = winners_of(seen, kind_);
        for (std::uint64_t number = 0; number < kKeys; ++number) {
            const std::string key = std::to_string(number);
            BatchKeys keys{.transaction = producer_of(0)};
            keys.expected.push_back({.key = hash_key(as_bytes(key), kSecret),
                                     .offset = table.contains(key) ? table.at(key) : kNoOffset});
            const bool is_undecided = std::ranges::any_of(
                open_[1].records, [&](const auto& one) { return one.second.key == key; });
            REQUIRE(latest_.judge(keys, Offset{0}).empty() == !is_undecided);
        }
    }

    Random random;
    testing::TestPartition partition;
    Records committed;

  private:
    struct Open {
        ProducerEpoch epoch{0};
        Records records;
    };

    static ProducerId producer_of(std::size_t writer) {
        return ProducerId{static_cast<std::int64_t>(writer)};
    }

    Offset append(Buffer batch) {
        const BatchKeys keys = read_keys(batch.view(), kSecret, scratch_, {kind_}).value();
        const auto appended =
            partition.log().append(std::move(batch), partition.epoch, partition.now);
        REQUIRE(appended.has_value());
        latest_.add(keys, appended->base_offset);
        return appended->base_offset;
    }

    const StrategyKind kind_;
    std::array<Open, 2> open_;
    LatestRecords latest_;
    record::ReaderScratch scratch_;
};

constexpr std::array kKinds{StrategyKind::kFirst, StrategyKind::kTimestamp, StrategyKind::kValue};

TEST_CASE("a conditional record expects its key's winner, however transactions interleave") {
    for (std::uint64_t seed = 0; seed < 60; ++seed) {
        CAPTURE(seed);
        History history(seed, kKinds.at(seed % kKinds.size()), 0);
        for (int step = 0; step < 150; ++step) {
            history.write();
            history.check_expectations();
        }
    }
}

TEST_CASE("compaction with any map keeps the winners and nothing else, for slow readers too") {
    for (std::uint64_t seed = 0; seed < 60; ++seed) {
        CAPTURE(seed);
        const StrategyKind kind = kKinds.at(seed % kKinds.size());
        const bool keeps_deletions = seed % 2 == 0;
        History history(seed, kind, keeps_deletions ? 1'000'000 : 15);
        for (int round = 0; round < 25; ++round) {
            for (auto count = history.random.below(12); count > 0; --count) history.write();
            history.compact(history.random.chance(1, 4) ? 1 << 20 : 80 + history.random.below(400));
            Records read = history.left();
            const Table expected = winners_of(history.committed, kind);
            REQUIRE(winners_of(read, kind) == expected);
            if (!keeps_deletions) continue;
            // This reader has read the start of the log before any compaction.
            const Offset position{
                history.random.between(0, history.partition.log().log_end_offset().value)};
            read.insert(history.committed.begin(), history.committed.lower_bound(position));
            REQUIRE(winners_of(read, kind) == expected);
        }
        history.end(0);
        history.end(1);
        history.compact(1 << 20);
        const Offset cleaned_to = history.partition.log().cleaned_to();
        REQUIRE(cleaned_to > Offset{50});
        const Table table = winners_of(
            {history.committed.begin(), history.committed.lower_bound(cleaned_to)}, kind);
        std::map<std::string, int> deletions;
        for (const auto& [offset, record] : history.left()) {
            if (offset >= cleaned_to) break;
            if (record.value) CHECK(table.at(*record.key) == offset);
            if (!record.value) CHECK(++deletions[*record.key] == 1);
        }
    }
}

TEST_CASE("a map of ranks keeps them when it grows") {
    constexpr std::int64_t kCount = 40'000;
    OffsetMap map(std::size_t{64} << 20, kCount, kSecret, {}, {StrategyKind::kValue});
    const auto key = [&](std::int64_t number) {
        return map.hash(as_bytes(std::to_string(number)));
    };
    std::int64_t right = 0;
    for (std::int64_t i = 0; i < kCount; ++i) right += map.put_ranked(key(i), Offset{i}, 9) ? 1 : 0;
    for (std::int64_t i = 0; i < kCount; ++i)
        right += map.keeps_ranked(key(i), Offset{kCount + i}, 8) ? 0 : 1;
    CHECK(right == 2 * kCount);
}

}  // namespace
}  // namespace dlog::storage
