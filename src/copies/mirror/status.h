/// How far the copies are, for people and for monitoring.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "mirror/comparison.h"
#include "mirror/sites.h"
#include "mirror/survey.h"
#include "port/task.h"

namespace dlog::mirror {

struct PartitionStatus {
    /// Either may be kNoOffset: its site has not answered.
    Offset source_end = kNoOffset;
    Offset copy_end = kNoOffset;
    /// The copy has everything that the source had this long ago.
    Duration behind = {};
    /// Offsets that the source has deleted before they were copied.
    std::int64_t missed = 0;
    /// Says why nothing is copied. Empty if all is well.
    std::string problem = {};

    /// The offsets that the copy lacks.
    [[nodiscard]] std::int64_t lag() const;
};

struct TopicStatus {
    std::string name;
    Relation relation = Relation::kNew;
    std::string problem = {};
    std::vector<PartitionStatus> partitions = {};  ///< By number.
};

struct Totals {
    std::int64_t partitions = 0;
    std::int64_t lag = 0;
    std::int64_t missed = 0;
    Duration behind = {};

    void add(const TopicStatus& topic);
};

struct Status {
    std::vector<TopicStatus> topics = {};
    /// Sentences about problems that belong to none of `topics`.
    std::vector<std::string> problems = {};
    /// The bytes that this mirror has appended.
    std::int64_t copied_bytes = 0;

    [[nodiscard]] Totals totals() const;
    /// All problems as sentences that name their topics.
    [[nodiscard]] std::vector<std::string> all_problems() const;
};

/// Asks both sites, and compares the last records of each copy with the source. It needs no running
/// mirror.
[[nodiscard]] port::Task<Result<Status>> read_status(Sites& sites, Selection selection);

/// Says that a copy is not the beginning of its source, and what to do.
[[nodiscard]] std::string divergence_text(const Comparison& comparison, Range copy, Range source);

[[nodiscard]] std::string status_json(const Status& status);
/// In Prometheus' text format.
[[nodiscard]] std::string status_metrics(const Status& status);

}  // namespace dlog::mirror
