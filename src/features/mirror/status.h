/// The replication status of mirror topics, for users and for monitoring.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "mirror/clusters.h"
#include "mirror/comparison.h"
#include "mirror/topic_pairs.h"
#include "port/task.h"

namespace dlog::mirror {

struct PartitionStatus {
    /// Either offset is kNoOffset if its cluster has not responded.
    Offset source_end = kNoOffset;
    Offset copy_end = kNoOffset;
    /// The time lag: the mirror has everything that the source had this long ago.
    Duration behind = {};
    /// The number of offsets that the source deleted before they were copied.
    std::int64_t missed = 0;
    /// The reason why replication has stopped. Empty if the partition is healthy.
    std::string problem = {};

    /// Returns the number of offsets that the mirror lacks.
    [[nodiscard]] std::int64_t lag() const;
};

struct TopicStatus {
    std::string name;
    Relation relation = Relation::kNew;
    std::string problem = {};
    std::vector<PartitionStatus> partitions = {};  ///< Indexed by partition.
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
    /// Problems that concern none of `topics`.
    std::vector<std::string> problems = {};
    /// The bytes that this mirror has appended.
    std::int64_t copied_bytes = 0;

    [[nodiscard]] Totals totals() const;
    /// Returns all problems, each prefixed with its topic or partition if it has one.
    [[nodiscard]] std::vector<std::string> all_problems() const;
};

/// Queries both clusters, and compares the last records of each mirror topic with the source. Needs
/// no running mirror.
[[nodiscard]] port::Task<Result<Status>> read_status(Sites& sites, Selection selection);

/// Builds the message for a mirror that has diverged from its source, including what to do.
[[nodiscard]] std::string divergence_text(const Comparison& comparison, Range copy, Range source);

/// Adds the consequence and the remedies to an error of `transfer::alter_copies`, unless it is
/// transient.
[[nodiscard]] Error explain_ddl_error(Error error);

[[nodiscard]] std::string status_json(const Status& status);
/// Formats the status in the Prometheus text format.
[[nodiscard]] std::string status_metrics(const Status& status);

}  // namespace dlog::mirror
