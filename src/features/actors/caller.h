/// Sends messages to actors. Each call uses a temporary producer.
#pragma once

#include <expected>
#include <string>
#include <utility>

#include "actors/format.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::actors {

struct Message {
    std::string type;   ///< the actor type
    std::string key;    ///< see `check_key`
    std::string value;  ///< see `message_value`
    /// The reply topic of a request, if it is not TYPE.replies.
    std::string reply_to = {};
};

struct CallError {
    enum class Delivery { kNotSent, kUnknown, kSent };

    CallError(client::Error why, Delivery outcome = Delivery::kNotSent)
        : cause(std::move(why)), delivery(outcome) {}

    client::Error cause;
    /// A retry can duplicate the message, unless this is kNotSent.
    Delivery delivery;
};

/// Returns when the message is in the mailbox.
[[nodiscard]] port::Task<std::expected<void, CallError>> tell(client::Cluster& cluster,
                                                              Message message);

/// Sends a request, and waits for its committed reply. Fails with kTimedOut and kSent if none
/// arrives within the cluster's request timeout; a host may still process the request.
[[nodiscard]] port::Task<std::expected<Reply, CallError>> ask(client::Cluster& cluster,
                                                              Message message);

}  // namespace dlog::actors
