/// Writes the records that a share group could not deliver to its dead-letter topic (KIP-1191).
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "access/principal.h"
#include "coordination/delivery/progress.h"
#include "partition/partition.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::kafka {

/// A consumer that may read the group's records and write to `topic`. Dead letters are written with
/// its privileges, so that a group's settings cannot move records to where it could not.
struct DeadLetterWriter {
    access::Caller caller;
    std::string topic;
    bool operator==(const DeadLetterWriter&) const = default;
};

struct DeadLetters {
    partition::PartitionPtr log;
    std::string group_id;
    DeadLetterWriter writer;
    bool wants_copies = false;
    /// Ascending and not empty.
    std::vector<delivery::RecordRange> ranges;
};

struct WrittenLetters {
    /// All dead letters up to this offset, inclusively, are committed.
    std::int64_t last = -1;
    std::int64_t count = 0;
};

/// Writes the first of the dead letters. After an error, some may be written. Call it on the log's
/// core.
[[nodiscard]] port::Task<std::expected<WrittenLetters, std::string>> write_dead_letters(
    node::Core* core, DeadLetters letters);

}  // namespace dlog::kafka
