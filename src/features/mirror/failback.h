/// Failback: turns the topics of the former primary cluster into mirror topics of the current
/// primary.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "mirror/clusters.h"
#include "mirror/topic_pairs.h"
#include "port/task.h"

namespace dlog::mirror {

/// A partition of the target cluster that has diverged: its log is not a prefix of the source's.
struct OwnRecords {
    std::int32_t partition = 0;
    /// The two clusters' logs match before this offset.
    Offset agreed;
    /// The number of records from `agreed` on, plus earlier records of transactions that only the
    /// source aborted. Markers and records that the target aborted do not count.
    std::int64_t count = 0;
    /// If false, the source may once have had some of these records, and compacted or deleted them.
    bool is_certain = true;
};

struct DivergedTopic {
    std::string name;
    std::vector<OwnRecords> partitions;
    /// The topic in the target cluster that holds the saved records. Empty if none were saved.
    std::string saved_in = {};
};

struct Rejoined {
    /// The topics that became mirror topics in place, keeping their records.
    std::vector<std::string> converted;
    std::vector<DivergedTopic> diverged;
};

/// Runs a failback; the target is the former primary. A log's end cannot be truncated, so a
/// diverged topic cannot become a mirror topic. With `saves`, its divergent records are saved to a
/// separate topic, and it is deleted so that a mirror copies it again. Without `saves` it is kept,
/// and if the first comparison finds divergence, no topic changes. With `copies_users`, it
/// resumes the copying of users (user_sync.h). Safe to retry.
[[nodiscard]] port::Task<Result<Rejoined>> rejoin(Sites& sites, Selection selection, bool saves,
                                                  bool copies_users = false);

}  // namespace dlog::mirror
