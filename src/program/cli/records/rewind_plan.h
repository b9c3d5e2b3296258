/// Decides which records set a keyed topic back to an earlier state. Pure.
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
#include "record/reader.h"

namespace dlog::cli {

/// A hash of a record's value and headers, so that no value stays in memory. A deletion has none.
using Fingerprint = std::optional<std::array<std::uint8_t, 16>>;
[[nodiscard]] Fingerprint fingerprint_of(const record::Record& record);

/// The record's headers without its expectation, which was about the log of that time.
[[nodiscard]] std::vector<record::RecordHeader> lasting_headers(const record::Record& record);

struct KeyChange {
    enum class Kind : std::uint8_t { kRestore, kUndelete, kDelete };
    Kind kind = Kind::kRestore;
    std::string key;
    Offset latest;  ///< The key's latest record, which the new one expects. It may be a deletion.
    Offset source;  ///< The record to write again; kNoOffset for kDelete.
    Fingerprint source_print;
};

enum class HistoryLoss : std::uint8_t { kNone, kCompaction, kRetention };

/// The plan for one partition. The wanted state is that of the records in [`log_start`, `cut`). Add
/// the committed records from `cut` on, then those before it, each in order.
class RewindPlan {
  public:
    RewindPlan(Offset log_start, Offset cut) : log_start_(log_start), cut_(cut) {}

    void add_later(const record::Record& record);
    void add_earlier(const record::Record& record);
    /// Notes that compaction has removed at least one record in [first, end). It must also be
    /// called for records that were removed while others were added.
    void add_gap(Offset first, Offset end);
    [[nodiscard]] bool has_later_records() const { return !keys_.empty(); }
    /// An estimate of the most that the plan and its changes take.
    [[nodiscard]] std::size_t memory_bytes() const { return memory_bytes_; }
    [[nodiscard]] bool has_earlier_gap() const { return has_earlier_gap_; }

    /// Says why the wanted state may be gone. `is_protected` is true if min.compaction.lag.ms keeps
    /// compaction away from all records after the cut.
    [[nodiscard]] HistoryLoss loss(bool is_protected) const;
    /// One change for each key that differs: deletions first, the others by their sources.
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
    std::unordered_map<std::string, Key, Hash, std::equal_to<>> keys_;
    std::size_t memory_bytes_ = 0;
    bool has_earlier_gap_ = false;
    bool has_later_gap_ = false;
};

using TopicSettings = std::map<std::string, std::string, std::less<>>;

/// Returns why a topic of this kind cannot be rewound, and what to do; nothing if it can.
[[nodiscard]] std::optional<std::string> find_obstacle(const std::string& topic,
                                                       const TopicSettings& settings);
/// The other tables that this one refers to, or that refer to it.
[[nodiscard]] std::vector<std::string> related_tables(const std::string& topic,
                                                      const TopicSettings& settings);

}  // namespace dlog::cli
