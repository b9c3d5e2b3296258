/// The samples that have moved from `dlog_metrics` to its packs
/// (docs/guides/telemetry/promql.md#packed-samples).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/lru.h"
#include "contract/log.h"
#include "telemetry/promql/packs/pack_index.h"
#include "telemetry/promql/sample_snapshot.h"
#include "telemetry/promql/sample_table.h"
#include "wire/api/api.h"

namespace dlog::promql {

class SharedSampleCache;

/// An engine's in-memory index and cache of the packs.
struct PackCache {
    explicit PackCache(std::size_t bytes_max) : recent(bytes_max) {}

    packs::PackIndex index;
    /// Keyed by the index's generation and the pack's offset.
    Lru<packs::PackBytes> recent;
};

/// Reads the packs that precede the log start offsets of a request's snapshot. Call `advance` after
/// the request has read `dlog_metrics`.
class PackedSamples {
  public:
    /// `cache` may be null.
    PackedSamples(api::Source& source, contract::Log& log, SampleSnapshot& snapshot,
                  SharedSampleCache* cache)
        : source_(source), log_(log), snapshot_(snapshot), cache_(cache) {}

    /// Passes each packed source of the selection's samples to one of the functions.
    [[nodiscard]] Result<void> each_source(
        const Selection& selection, const std::function<Result<void>(ByteView)>& read_block,
        const std::function<Result<void>(SampleTable&)>& read_table);
    /// Returns a FROM item with the rows of `dlog_metrics`, and with at least those packed rows in
    /// `times` that have deltas or exemplars, as `flag` says.
    [[nodiscard]] Result<std::string> relation(packs::Flag flag, tsblock::TimeRange times);

    /// Returns true if records that the request may have needed were packed while it ran. It must
    /// then run again with new objects, because a statement skips deleted records.
    [[nodiscard]] Result<bool> advance();
    /// After `relation` for all times: whether the packs have every record that the topic has lost.
    [[nodiscard]] bool is_whole() const { return !chain_.links.empty() && chain_.is_whole; }
    /// Says why some packs are missing, or is empty.
    [[nodiscard]] std::string_view warning() const {
        return chain_.has_gap ? packs::kGapText : std::string_view(absence_);
    }

  private:
    [[nodiscard]] Result<void> find_topics();
    [[nodiscard]] Result<void> find_chain(std::int64_t first_ms);
    [[nodiscard]] Result<void> find_chain_in(packs::PackIndex& index);
    [[nodiscard]] Result<packs::PackBytes> read(std::int64_t offset);
    /// Returns a call of the table function for the packs that have one of `flags`, if any has.
    [[nodiscard]] std::optional<std::string> rows(std::string_view part, unsigned flags,
                                                  tsblock::TimeRange times) const;

    api::Source& source_;
    contract::Log& log_;
    SampleSnapshot& snapshot_;
    SharedSampleCache* cache_;
    /// Replaces the shared index if that is not available.
    packs::PackIndex own_index_;
    /// Set if `chain_` is from the shared index.
    std::optional<std::uint64_t> generation_;
    contract::TopicPtr topic_;
    /// Null if there are no packs. `cuts_` is then empty.
    contract::TopicPtr packs_;
    std::vector<contract::OffsetRange> cuts_;
    /// Set if the topic was packed, but its pack topic is absent.
    std::string absence_;
    /// `chain_` serves the selections that begin at this time or later.
    std::optional<std::int64_t> first_ms_;
    packs::Chain chain_;
};

}  // namespace dlog::promql
