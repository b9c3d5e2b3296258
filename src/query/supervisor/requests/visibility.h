/// Waits until readers see what a commit has written.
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
    /// Behind the last record, by partition.
    std::map<std::int32_t, std::int64_t> ends;
    /// The records change the rows of a table.
    bool is_keyed = false;
    std::string id = {};  ///< `contract::Topic::id` of a table
    /// The number of records, by partition.
    std::map<std::int32_t, std::int64_t> counts = {};
};
using WrittenTopics = std::map<std::string, WrittenTopic>;

/// Readers see a record when all transactions before it have ended. This waits for those that are
/// about to end, since whoever comes after the commit is to see it; but not for those that others
/// keep open. `writer` is the producer with the epoch that the end of its transaction gives it, or
/// none if there was no transaction. Returns false if that has not ended in all partitions by the
/// client's usual deadline.
[[nodiscard]] port::Task<bool> await_visible(InnerClient* client, const WrittenTopics* written,
                                             client::ProducerIdentity writer);

}  // namespace dlog::supervisor
