/// Waits until a commit's records are visible to readers.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "client/producer/batch_queue.h"
#include "port/task.h"
#include "supervisor/internal_client.h"

namespace dlog::supervisor {

/// The records that were written to one topic.
struct WrittenTopic {
    /// The offset after the last record, by partition.
    std::map<std::int32_t, std::int64_t> ends;
    /// The records change the rows of a table.
    bool is_keyed = false;
    std::string id = {};  ///< `contract::Topic::id` of a table
    /// The number of records, by partition.
    std::map<std::int32_t, std::int64_t> counts = {};
};
using WrittenTopics = std::map<std::string, WrittenTopic>;

/// Waits until the committed records are visible, which requires all earlier transactions in their
/// partitions to have ended. It waits for transactions that are about to end, but not for those
/// that other producers keep open. `writer` is the producer with its epoch after the transaction,
/// or empty if there was no transaction. Returns false if the transaction has not completed in all
/// partitions by the client's default deadline.
[[nodiscard]] port::Task<bool> await_visible(InternalClient* client, const WrittenTopics* written,
                                             client::ProducerIdentity writer);

}  // namespace dlog::supervisor
