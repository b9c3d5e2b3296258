/// The checkpoint of a live query: how far it has read its inputs. Together with its output rows,
/// this is its entire state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "contract/offset_range.h"
#include "statements/live/record_counts.h"
#include "statements/live/time_index.h"

namespace dlog::live {

/// The last record of a materialized view may be a tombstone, whose progress header is the only
/// record of which time windows are closed. Views that close windows therefore retain tombstones
/// for 100 years.
inline constexpr const char* kTombstoneRetentionSetting = "delete.retention.ms";
inline constexpr const char* kTombstoneRetentionMs = "3153600000000";

/// The `Progress::shape` of a view that has been refreshed, but whose progress is gone.
inline constexpr std::int64_t kLostShape = -1;

struct Progress {
    /// A hash of the query and of its inputs' columns. 0 before the first refresh.
    std::int64_t shape = 0;
    /// Windows that end at this time or before are closed.
    std::int64_t closed = kNoTime;
    /// The number of records that arrived after their windows were closed.
    std::int64_t late = 0;
    /// The number of offsets that retention deleted before they were read.
    std::int64_t missed = 0;
    /// Both maps hold one element per partition. Their keys contain no space or semicolon. `inputs`
    /// has, by topic id, the cuts from which the output rows were computed. Only their offsets and
    /// excluded transactions are stored.
    std::map<std::string, std::vector<contract::OffsetRange>> inputs = {};
    std::map<std::string, std::vector<TimeIndex>> times = {};
    /// For each open transaction of the input that drives the watermark, by partition and first
    /// offset: the watermark before it began. Windows close no further until it has ended.
    std::map<std::pair<std::int64_t, std::int64_t>, std::int64_t> holds = {};

    /// The number of records that have failed the query, and are listed in `NAME.errors`.
    std::int64_t errors = 0;
    /// The number of records of streams that had an `_error` when the query read them.
    std::int64_t misfits = 0;

    /// The records of the log from which the time of the windows comes, and of the other log of an
    /// interval join. Empty unless the query recomputes time windows from their records.
    RecordCounts counts = {};
    RecordCounts joined_counts = {};
    /// The windows that start before this time have missed a change of a keyed input, because they
    /// could not be recomputed. The old rows of later changes must not be subtracted from them.
    std::int64_t frozen = kNoTime;

    /// Of a changefeed: a leader epoch (`ReadMark`) for each partition of its input. The only key
    /// has the ids of the changefeed and the input, because a copy has other epochs.
    std::map<std::string, std::vector<std::int64_t>> epochs = {};

    /// Copies `TimeIndex::active_at`, which is not stored, for the partitions that have had no
    /// records since `earlier`.
    void keep_activity_of(const Progress& earlier);
};

/// Serializes as `1 shape closed late missed;i ID first end ...;t NAME offset newest offset newest
/// ...`, optionally followed by `;t counts from to count 0 ...`, `;t joined` in the same format,
/// and `;t frozen time 0 0 0`.
///
/// Open transactions add `;x ID partition first producer` and `;w partition first watermark`.
/// Failed records add `;e count`, and misfits `;m count`. A changefeed adds `;p IDS epoch ...`.
[[nodiscard]] std::string progress_text(const Progress& progress);
/// Returns `nullopt` for malformed input or an unknown version.
[[nodiscard]] std::optional<Progress> parse_progress(std::string_view text);

}  // namespace dlog::live
