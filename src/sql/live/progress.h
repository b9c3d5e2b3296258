/// The checkpoint of a live query: how far it has read its inputs. Together with its output rows,
/// this is its entire state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "live/time_index.h"

namespace dlog::live {

/// Increment this when the results of expressions change, so that a view does not mix the keys and
/// states of two versions.
inline constexpr std::int64_t kSemanticsRevision = 3;

/// The last record of a materialized view may be a tombstone, whose progress header is the only
/// record of which time windows are closed. Views that close windows therefore retain tombstones
/// for 100 years.
inline constexpr const char* kTombstoneRetentionSetting = "delete.retention.ms";
inline constexpr const char* kTombstoneRetentionMs = "3153600000000";

/// The result of a key check: all stored time windows that end after `time` have the keys that this
/// `revision` (see kSemanticsRevision) would compute.
struct KeyCheck {
    std::int64_t revision = 0;
    std::int64_t time = kNoTime;
};

/// The offset range of a partition from which the output rows were computed.
struct Covered {
    std::int64_t first = 0;
    std::int64_t end = 0;

    bool operator==(const Covered&) const = default;
};

struct Progress {
    /// A hash of the query and of its inputs' columns. 0 before the first refresh.
    std::int64_t shape = 0;
    /// Windows that end at this time or before are closed.
    std::int64_t closed = kNoTime;
    /// The number of records that arrived after their windows were closed.
    std::int64_t late = 0;
    /// The number of offsets that retention deleted before they were read.
    std::int64_t missed = 0;
    /// Both maps hold one element per partition. Their keys contain no space or semicolon.
    std::map<std::string, std::vector<Covered>> inputs = {};  ///< by the topic's id
    std::map<std::string, std::vector<TimeIndex>> times = {};
    /// Used only for time windows with computed keys, because their query hash (`shape`) excludes
    /// kSemanticsRevision.
    KeyCheck key_check = {};
};

/// Serializes as `1 shape closed late missed;i ID first end ...;t NAME offset newest offset newest
/// ...`, optionally followed by `;t keys revision time 0 0`. Earlier versions discard that last
/// part as the time index of an unknown input.
[[nodiscard]] std::string progress_text(const Progress& progress);
/// Returns `nullopt` for malformed input or an unknown version.
[[nodiscard]] std::optional<Progress> parse_progress(std::string_view text);

}  // namespace dlog::live
