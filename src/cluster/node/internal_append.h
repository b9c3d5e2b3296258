/// A batch that a part of the node appends for a user by a call, without a Kafka client.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "access/principal.h"
#include "base/ids.h"
#include "base/time.h"
#include "protocol/error_code.h"
#include "record/builder.h"

namespace dlog::node {

/// An idempotent producer that begins a new epoch for each batch (KIP-360). Every batch then has
/// the sequence 0, whichever partition it goes to and whatever became of the one before.
struct InnerProducer {
    ProducerId id = kNoProducer;
    ProducerEpoch epoch{0};  ///< of the last batch
};

/// It lives until the call returns.
struct InnerAppend {
    const access::Caller& caller;
    std::string_view client_id;
    TopicId topic;
    std::int32_t partition = 0;
    /// At least one record.
    record::BatchBuilder records{record::BatchSpec()};
    /// The call replaces it with the producer of this batch.
    InnerProducer producer = {};
};

struct InnerAppended {
    enum class Outcome : std::uint8_t {
        /// The call wrote no record, because it would have had to wait for a leader, a quota or the
        /// partition's keys. The caller sends the batch through a Kafka client instead.
        kDeclined,
        /// The node rejected the batch and wrote no record. A retry would fail too.
        kRefused,
        /// The batch may be committed or not. Sending it again as the same producer tells.
        kUndecided,
        kCommitted,
    };
    Outcome outcome = Outcome::kDeclined;

    // If it was refused: the answer that a Produce request would have got.
    protocol::ErrorCode error = protocol::ErrorCode::kNone;
    std::string message = {};

    // If it is committed.
    Offset first = kNoOffset;
    LeaderEpoch epoch = kNoEpoch;
    /// Set if the topic gives records its own time.
    Timestamp log_append_time = kNoTimestamp;
    /// False while an open transaction hides the records from readers of committed ones.
    bool is_visible = false;
};

}  // namespace dlog::node
