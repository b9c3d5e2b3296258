/// Finds the packs that hold the samples before the log start offsets of `dlog_metrics`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "contract/log.h"
#include "telemetry/promql/packs/pack.h"
#include "telemetry/promql/packs/unpacker.h"

namespace dlog::packs {

/// The packs that precede the log start offsets, newest first in each partition.
struct Chain {
    struct Link {
        std::int64_t offset = 0;  ///< in the pack topic
        std::int32_t partition = 0;
        std::int64_t end = 0;
        std::uint8_t flags = 0;
        tsblock::TimeRange times = {};

        /// A record that only SQL can interpret may hold a sample that is older than its timestamp.
        [[nodiscard]] bool may_have(tsblock::TimeRange wanted) const {
            return (flags & kHasOthers) != 0 ? times.last_ms >= wanted.first_ms
                                             : times.overlaps(wanted);
        }
    };

    std::vector<Link> links;
    /// The links have every record that was ever in the topic before the log start offsets.
    bool is_whole = false;
    /// The topic is a mirror or was restored, and was copied without some of its packs.
    bool has_gap = false;
};

inline constexpr std::string_view kGapText =
    "some packed samples are missing: dlog_metrics was copied without the newest records of "
    "dlog_metrics__packs";

/// The headers of the packs from some offset on. It is a cache, and validates itself on each use.
/// Not thread-safe.
class PackIndex {
  public:
    /// Returns at least the packs with records from `first_ms` on. `cuts` are those of `source`,
    /// and must have been taken before the call. Fails if the user may not read the packs.
    [[nodiscard]] Result<Chain> find(contract::Log& log, const contract::TopicPtr& packs,
                                     const contract::Topic& source,
                                     std::span<const contract::OffsetRange> cuts,
                                     std::int64_t first_ms,
                                     const std::function<bool()>& is_cancelled);
    /// Changes whenever an offset of the pack topic may have come to hold another pack.
    [[nodiscard]] std::uint64_t generation() const { return generation_; }

  private:
    struct Entry {
        Chain::Link link;
        std::int64_t first = 0;
        /// A hash of `Header::read_id`.
        std::size_t reader = 0;
    };

    [[nodiscard]] Result<void> validate(contract::Log& log, const contract::TopicPtr& packs,
                                        const contract::Topic& source,
                                        const contract::OffsetRange& cut);
    /// Adds the packs of the range, and advances `reached` after each of them.
    [[nodiscard]] Result<void> scan(contract::Log& log, contract::Scan wanted,
                                    std::int64_t& reached,
                                    const std::function<bool()>& is_cancelled);
    void follow(const contract::Topic& source, std::int32_t partition, std::int64_t start,
                Chain& chain) const;

    std::string packs_id_;
    std::string source_id_;
    std::uint64_t generation_ = 0;
    /// The index has the packs in [`first_`, `mark_.end`). Earlier ones are older than `first_ms_`.
    std::int64_t first_ = 0;
    std::int64_t first_ms_ = INT64_MAX;
    contract::ReadMark mark_;
    /// By partition and end offset. Of the packs that have the same key, it has the last.
    std::map<std::pair<std::int32_t, std::int64_t>, Entry> entries_;
};

/// Returns null if retention has deleted the pack.
[[nodiscard]] Result<PackBytes> read_pack(contract::Log& log, const contract::TopicPtr& packs,
                                          const contract::Topic& source, std::int64_t offset);

}  // namespace dlog::packs
