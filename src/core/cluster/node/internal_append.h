/// Lets a component of the node append a batch on behalf of a user, by a direct call instead of
/// through a Kafka client.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "access/principal.h"
#include "base/buffer.h"
#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "node/expected_definition.h"
#include "protocol/error_code.h"

namespace dlog::node {

/// The arguments of an internal append. Must stay alive until the call returns.
struct InternalAppend {
    const access::Caller& caller;
    std::string_view client_id;
    TopicId topic;
    std::int32_t partition = 0;
    /// One batch of an idempotent or a transactional producer. The log keeps and modifies it.
    Buffer batch;
    /// Empty unless the batch is transactional. The producer must bump its epoch with each
    /// transaction (KIP-890).
    std::string_view transactional_id = {};
    /// The batch gets a later timestamp. This must come from a node's clock, never from an engine.
    HybridTime above = {};
    ExpectedDefinition definition = {};
};

struct InternalAppended {
    /// The call did nothing, because a quota applies or the caller may not write to the topic. A
    /// Produce request is throttled or rejected properly.
    bool is_declined = false;

    // The error that a Produce request would have returned.
    protocol::ErrorCode error = protocol::ErrorCode::kNone;
    std::string message = {};
    /// The batch was appended before the error, and may be committed. Resending it resolves this.
    bool may_be_written = false;

    // Without an error: the position of the batch.
    Offset first = kNoOffset;
    LeaderEpoch epoch = kNoEpoch;
    HybridTime time = {};
    /// Set if the topic uses LogAppendTime.
    Timestamp log_append_time = kNoTimestamp;
};

}  // namespace dlog::node
