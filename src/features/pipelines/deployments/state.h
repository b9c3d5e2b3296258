/// The records in the topic of a pipeline (docs/formats/pipelines.md). The topic is compacted, and
/// the set of its keys is bounded.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "record/reader.h"

namespace dlog::deployments {

inline constexpr std::string_view kProgressKey = "progress";
inline constexpr std::string_view kStatusKey = "status";
/// Log lines reuse this many keys in turn, so compaction keeps the latest lines.
inline constexpr std::uint32_t kLogLinesMax = 1000;

[[nodiscard]] std::string log_key(std::uint32_t line_number);

struct Counts {
    std::int64_t delivered = 0;  ///< input records that the target has processed
    std::int64_t written = 0;    ///< output records
    std::int64_t missed = 0;     ///< input offsets that were deleted before they were read
    std::int64_t errors = 0;     ///< input records on which the rule has failed

    bool operator==(const Counts&) const = default;
};

/// Shows later whether a partition still has the records that were read (KIP-320).
struct ReadMark {
    /// The log reached the position in this leader epoch. It is kNoEpoch if nothing is known.
    LeaderEpoch epoch = kNoEpoch;
    /// Only transaction markers and aborted records were read from here on.
    Offset end{0};
    /// The leader epoch of the record before `end`, or kNoEpoch if this topic's was never read.
    LeaderEpoch record_epoch = kNoEpoch;

    bool operator==(const ReadMark&) const = default;
};

/// Committed in one transaction with the output records.
struct Progress {
    /// The offsets no longer describe the input. Any value that does not parse means this, because
    /// starting again would duplicate output.
    bool is_lost = false;
    std::string input = {};
    /// The id of the input topic, or of its original if it is a mirrored or restored copy.
    std::string input_id = {};
    Counts counts = {};
    /// The next offset of each partition.
    std::vector<Offset> offsets = {};
    /// The own ids of the pipeline's topic and of the input. Copies have other leader epochs.
    std::string marked_id = {};
    std::vector<ReadMark> marks = {};

    [[nodiscard]] std::string text() const;
    [[nodiscard]] static Progress parse(std::string_view text);
    bool operator==(const Progress&) const = default;
};

struct Status {
    enum class Kind : std::uint8_t {
        kRunning,
        kRetrying,  ///< An attempt has failed, and the next may succeed.
        kInvalid,   ///< The definition, or something that it needs, must change.
    };
    Kind kind = Kind::kRunning;
    /// The definition that this status is about. See `revision_of`.
    std::string revision = {};
    std::string message = {};

    [[nodiscard]] std::string text() const;
    [[nodiscard]] static std::optional<Status> parse(std::string_view text);
    bool operator==(const Status&) const = default;
};

[[nodiscard]] std::string_view name_of(Status::Kind kind);
[[nodiscard]] std::string sha256_hex(std::string_view bytes);
/// Returns a short hash of the setting `pipeline.definition`.
[[nodiscard]] std::string revision_of(std::string_view definition);

struct LogEntry {
    Timestamp time;
    std::string text;
};

/// The fold of a topic's committed records.
struct State {
    std::optional<Progress> progress;
    std::optional<Status> status;
    /// The latest log lines and changes of status, oldest first.
    std::deque<LogEntry> log;
    std::uint32_t next_line_number = 0;
    /// The keys of the stored module chunks.
    std::set<std::string> chunk_keys;

    void add(const record::Record& record);
};

}  // namespace dlog::deployments
