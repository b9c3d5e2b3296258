/// Lets a component of the node append a batch on behalf of a user, by a direct call instead of
/// through a Kafka client.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "access/principal.h"
#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "protocol/error_code.h"
#include "record/builder.h"

namespace dlog::node {

/// An idempotent producer that starts a new epoch for each batch (KIP-360). Every batch then has
/// sequence number 0, regardless of its partition and of the outcome of the previous batch.
struct InternalProducer {
    ProducerId id = kNoProducer;
    ProducerEpoch epoch{0};  ///< The epoch of the last batch.
};

/// The arguments of an internal append. Must stay alive until the call returns.
struct InternalAppend {
    const access::Caller& caller;
    std::string_view client_id;
    TopicId topic;
    std::int32_t partition = 0;
    /// Must contain at least one record.
    record::BatchBuilder records{record::BatchSpec()};
    /// The call updates this to the producer that wrote the batch.
    InternalProducer producer = {};
    /// The batch gets a later timestamp. This must come from a node's clock, never from an engine.
    HybridTime above = {};
};

struct InternalAppended {
    enum class Outcome : std::uint8_t {
        /// The call wrote no record, because it would have had to wait for a leader, a quota or the
        /// partition's keys. The caller sends the batch through a Kafka client instead.
        kDeclined,
        /// The node rejected the batch and wrote no record. A retry would fail too.
        kRefused,
        /// The batch may or may not be committed. Resending it as the same producer resolves this.
        kUndecided,
        kCommitted,
    };
    Outcome outcome = Outcome::kDeclined;

    // For kRefused: the error that a Produce request would have returned.
    protocol::ErrorCode error = protocol::ErrorCode::kNone;
    std::string message = {};

    // For kCommitted: the position of the batch.
    Offset first = kNoOffset;
    LeaderEpoch epoch = kNoEpoch;
    HybridTime time = {};
    /// Set if the topic uses LogAppendTime.
    Timestamp log_append_time = kNoTimestamp;
    /// False while an open transaction hides the records from read_committed readers.
    bool is_visible = false;
};

}  // namespace dlog::node
