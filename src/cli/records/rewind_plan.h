/// Computes the records that restore a keyed topic to an earlier state. Does no I/O.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "base/key_prefixes.h"
#include "record/reader.h"

namespace dlog::cli {

/// A hash of a record's value and headers, so that values need not be kept in memory. Empty for a
/// tombstone.
using Fingerprint = std::optional<std::array<std::uint8_t, 16>>;
[[nodiscard]] Fingerprint fingerprint_of(const record::Record& record);

/// Returns the record's headers without the expected-version header, which applied only to the
/// original write.
[[nodiscard]] std::vector<record::RecordHeader> copyable_headers(const record::Record& record);

struct KeyChange {
    enum class Kind : std::uint8_t { kRestore, kUndelete, kDelete };
    Kind kind = Kind::kRestore;
    std::string key;
    /// The key's latest record, possibly a tombstone. The new write is conditional on it.
    Offset latest;
    Offset source;  ///< The record to write again; kNoOffset for kDelete.
    Fingerprint source_print;
};

enum class HistoryLoss : std::uint8_t { kNone, kCompaction, kRetention };

/// The rewind plan for one partition. The target state is defined by the records in [`log_start`,
/// `cut`), without the transactions that committed later. First add the committed records from the
/// first one that it lacks onward, then its own, each in offset order.
class RewindPlan {
  public:
    /// The changes have the first of `prefixes`.
    RewindPlan(Offset log_start, Offset cut, KeyPrefixes prefixes = {})
        : log_start_(log_start), cut_(cut), prefixes_(std::move(prefixes)) {}

    void add_later(const record::Record& record);
    void add_earlier(const record::Record& record);
    /// Records that compaction removed at least one record in [first, end). Must also be called for
    /// records removed during the scan.
    void add_gap(Offset first, Offset end);
    [[nodiscard]] bool has_later_records() const { return !keys_.empty(); }
    /// Estimates the peak memory use of the plan and its changes.
    [[nodiscard]] std::size_t memory_bytes() const { return memory_bytes_; }
    [[nodiscard]] bool has_earlier_gap() const { return has_earlier_gap_; }

    /// Returns why the target state may be lost. `is_protected` means that min.compaction.lag.ms
    /// protects all records after the cut from compaction.
    [[nodiscard]] HistoryLoss loss(bool is_protected) const;
    /// Returns one change for each key that differs: deletions first, then the rest by source
    /// offset.
    [[nodiscard]] std::vector<KeyChange> take_changes();

  private:
    struct Key {
        Offset latest = kNoOffset;
        Offset earlier = kNoOffset;
        Fingerprint latest_print;
        Fingerprint earlier_print;
    };
    struct Hash : std::hash<std::string_view> {
        using is_transparent = void;
    };

    const Offset log_start_;
    const Offset cut_;
    const KeyPrefixes prefixes_;
    std::unordered_map<std::string, Key, Hash, std::equal_to<>> keys_;
    std::size_t memory_bytes_ = 0;
    bool has_earlier_gap_ = false;
    bool has_later_gap_ = false;
};

using TopicSettings = std::map<std::string, std::string, std::less<>>;

/// Returns the reason and a hint if this kind of topic cannot be rewound, otherwise nullopt.
[[nodiscard]] std::optional<std::string> find_obstacle(const std::string& topic,
                                                       const TopicSettings& settings);
/// Returns the other tables linked to this one by foreign keys, in either direction.
[[nodiscard]] std::vector<std::string> related_tables(const std::string& topic,
                                                      const TopicSettings& settings);

}  // namespace dlog::cli
