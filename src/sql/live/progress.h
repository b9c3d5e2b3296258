/// How far a live query has read its inputs. With the rows that it has written, this is all of its
/// state.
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
inline constexpr std::int64_t kSemanticsRevision = 2;

/// The last record of a view may be a tombstone, and only its progress says which windows are
/// closed. So views that close windows get this setting, of 100 years.
inline constexpr const char* kTombstoneRetentionSetting = "delete.retention.ms";
inline constexpr const char* kTombstoneRetentionMs = "3153600000000";

/// The stored windows that end after `time` have the keys that this revision computes.
struct KeyCheck {
    std::int64_t revision = 0;
    std::int64_t time = kNoTime;
};

/// The records of a partition that the rows are computed from.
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
    /// The records that came after their windows were closed.
    std::int64_t late = 0;
    /// The offsets that retention has deleted before they were read.
    std::int64_t missed = 0;
    /// Both have an element for each partition. The names have no blank and no semicolon.
    std::map<std::string, std::vector<Covered>> inputs = {};  ///< by the topic's id
    std::map<std::string, std::vector<TimeIndex>> times = {};
    /// Only for windows with computed keys, since `shape` ignores the revision for windows.
    KeyCheck key_check = {};
};

/// `1 shape closed late missed;i ID first end ...;t NAME offset newest offset newest ...`, and
/// perhaps `;t keys revision time 0 0`. Earlier versions drop that as the times of an unknown
/// input.
[[nodiscard]] std::string progress_text(const Progress& progress);
/// Returns nothing for a text of another form or version.
[[nodiscard]] std::optional<Progress> parse_progress(std::string_view text);

}  // namespace dlog::live
