/// Compares the records that a client reads with those that their log has signed.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "client/cluster.h"
#include "client/error.h"
#include "merkle/checkpoint.h"
#include "merkle/receipt.h"
#include "port/task.h"

namespace dlog::sdk {

/// An offset range of one partition. Without `end`, it extends to the end of the log.
struct LogPart {
    std::string topic;
    std::int32_t partition = 0;
    Offset first;
    Offset end = kNoOffset;
    /// The name in the log's origin, if the topic was renamed. The caller must know it, because a
    /// node could otherwise pass off any log as the renamed one.
    std::string first_name = {};
};

struct CheckedLog {
    merkle::SignedCheckpoint log;
    std::int64_t records = 0;  ///< The number of records read and hashed.
    std::int64_t missing = 0;  ///< The number of offsets with a hash but no record.
};

/// Reads and hashes the records. If `trust` has no log key, trusts the keys that the log presents.
/// Fails with ErrorKind::kCorrupt if a record differs from its signed hash.
[[nodiscard]] port::Task<client::Result<CheckedLog>> check_log(client::Cluster& cluster,
                                                               LogPart part, merkle::Trust trust);

/// Checks that the record is still at its offset, and that the log is consistent with the receipt.
[[nodiscard]] port::Task<client::Result<void>> check_record(client::Cluster& cluster, LogPart part,
                                                            const merkle::ProvenRecord* proven,
                                                            merkle::Trust trust, Instant deadline);

}  // namespace dlog::sdk
