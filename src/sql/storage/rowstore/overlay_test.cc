/// An overlay that cuts share in any order has the winners of a plain replay of each cut.
#include "rowstore/overlay.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <random>
#include <string>

namespace dlog::duck {
namespace {

using contract::OffsetRange;

/// A partition whose transactions all commit, and the cuts that it has had.
class OverlaidLog {
  public:
    OverlaidLog(unsigned seed, bool is_ranked) : random_(seed), is_ranked_(is_ranked) {}

    void step() {
        const std::int64_t producer = number(4) - 1;
        // Producer 0 keeps its transactions open for long.
        if (open_.contains(producer) && number(producer == 0 ? 3000 : 4) == 0) {
            open_.erase(producer);
        } else if (producer != 0 || number(20) == 0) {
            if (producer != contract::kNoTransaction) open_.emplace(producer, std::ssize(records_));
            records_.push_back({.key = std::to_string(number(kKeys)),
                                .producer = producer,
                                .is_gone = number(8) == 0,
                                .rank = is_ranked_ ? static_cast<Rank>(number(6)) : kLowestRank});
            if (records_.back().is_gone) records_.back().rank = kLowestRank;
        }
        OffsetRange& cut = cuts_.emplace_back(OffsetRange{.end = std::ssize(records_)});
        std::vector<contract::ExcludedTransaction> excluded;
        for (const auto& [id, first] : open_) excluded.push_back({first, id});
        cut.excluded = contract::ExcludedTransactions(excluded);
    }

    /// Returns one of the latest cuts.
    const OffsetRange& recent_cut() {
        const auto age = static_cast<std::size_t>(number(2) * number(30));
        return cuts_[cuts_.size() - 1 - std::min(age, cuts_.size() - 1)];
    }

    void extend(Overlay& overlay, const OffsetRange& cut) const {
        const OffsetRange missing = overlay.missing(cut).value_or(OffsetRange());
        for (std::int64_t offset = missing.first; offset < missing.end; ++offset) {
            const Written& one = at(offset);
            if (!missing.shows(offset, one.producer)) continue;
            overlay.add({.offset = offset,
                         .key = one.key,
                         .value = one.is_gone ? std::string_view() : "{}",
                         .producer = one.producer},
                        one.rank);
        }
        overlay.cover(cut, [&](std::span<const std::string_view> keys, std::int64_t end) {
            std::vector<Rank> ranks;
            for (const std::string_view key : keys) {
                const std::int64_t offset = replay(key, {.end = end});
                ranks.push_back(offset < 0 ? kLowestRank : at(offset).rank);
            }
            return ranks;
        });
        REQUIRE_FALSE(overlay.missing(cut));
    }

    void check(const Overlay& overlay, const OffsetRange& cut) {
        const std::string key = std::to_string(number(kKeys));
        const std::int64_t expected = replay(key, cut);
        const auto winner = overlay.winner(key, cut);
        REQUIRE((winner ? winner->record.offset : -1) ==
                (expected >= cut.stable_end() ? expected : -1));
    }

  private:
    static constexpr std::int64_t kKeys = 12;
    struct Written {
        std::string key;
        std::int64_t producer;
        bool is_gone;
        Rank rank;
    };

    std::int64_t number(std::int64_t end) { return static_cast<std::int64_t>(random_()) % end; }
    const Written& at(std::int64_t offset) const {
        return records_[static_cast<std::size_t>(offset)];
    }
    /// Returns the offset of the key's row or tombstone, or -1.
    std::int64_t replay(std::string_view key, const OffsetRange& cut) const {
        std::int64_t held = -1;
        for (std::int64_t offset = 0; offset < cut.end; ++offset) {
            const Written& one = at(offset);
            if (one.key == key && cut.shows(offset, one.producer) &&
                (held < 0 || replaces_winner(one.is_gone, one.rank, at(held).rank)))
                held = offset;
        }
        return held;
    }

    std::mt19937 random_;
    const bool is_ranked_;
    std::vector<Written> records_;
    std::map<std::int64_t, std::int64_t> open_;  ///< the first offset, by producer
    std::vector<OffsetRange> cuts_;
};

TEST_CASE("an overlay has the winners of each cut that it serves, in any order of cuts") {
    const auto memory = std::make_shared<TailMemory>(SIZE_MAX);
    int compaction_count = 0;
    for (unsigned seed = 0; seed < 4; ++seed) {
        CAPTURE(seed);
        const bool is_ranked = seed == 0;
        OverlaidLog log(seed, is_ranked);
        std::shared_ptr<Overlay> overlay;
        for (int round = 0; round < 600; ++round) {
            for (int i = 0; i < 10; ++i) log.step();
            const OffsetRange& cut = log.recent_cut();
            auto used = overlay;
            if (!used || !used->serves(cut))
                used = std::make_shared<Overlay>(cut, is_ranked, memory);
            log.extend(*used, cut);
            if (used->should_compact(cut)) {
                used = used->compacted();
                ++compaction_count;
            }
            log.check(*used, cut);
            if (!overlay || used->covered_end() >= overlay->covered_end()) overlay = used;
        }
    }
    CHECK(compaction_count > 0);
    CHECK(memory->overlay_bytes == 0);
}

}  // namespace
}  // namespace dlog::duck
