/// Converts records of `dlog_metrics` to one pack.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "contract/log.h"
#include "telemetry/promql/packs/pack.h"
#include "telemetry/tsblock/block_writer.h"

namespace dlog::packer {

/// A sample goes into the block only if the text that the block restores equals its record byte for
/// byte. Not thread-safe.
class PackBuilder {
  public:
    /// The builder sets the header's end, flags and times.
    PackBuilder(packs::Header header, std::size_t records_max)
        : header_(std::move(header)), records_max_(records_max) {}

    void add(const contract::Record& record);
    [[nodiscard]] bool is_full() const;
    [[nodiscard]] std::size_t record_count() const { return record_count_; }
    /// The timestamp for the pack's record.
    [[nodiscard]] std::int64_t last_ms() const { return header_.times.last_ms; }

    /// Returns nothing if the pack is too large. Fails unless unpacking it restores the records.
    [[nodiscard]] std::expected<std::optional<packs::Bytes>, std::string> finish(std::int64_t end);

  private:
    struct Known {
        std::string name;
        /// Empty if the block cannot restore the series' text.
        std::string key;
        std::array<tsblock::BlockWriter::Series*, tsblock::kKindCount> by_kind = {};
    };

    /// Adds the record's sample to the block. Returns the size of the row's text up to the end of
    /// the sample, or 0 if the block cannot restore that text or more than exemplars follows it.
    std::size_t add_sample(const contract::Record& record);
    /// `members` is the text of the members `name` and `labels`.
    Known& find_series(std::string_view members, std::string_view name, std::string_view labels);

    packs::Header header_;
    const std::size_t records_max_;
    std::size_t record_count_ = 0;
    /// A sum of the records' hashes, which does not depend on their order.
    std::uint64_t checksum_ = 0;
    tsblock::BlockWriter writer_;
    packs::Bytes verbatim_;
    std::unordered_map<std::string, Known> known_;
    std::size_t known_bytes_ = 0;
    std::string text_;
};

}  // namespace dlog::packer
