/// The first requests of a client that has to sign in. As in Kafka these are ApiVersions and the
/// sign-in; anything else ends the connection.
#pragma once

#include <optional>

#include "base/buffer.h"
#include "kafka/authentication.h"
#include "port/net.h"
#include "port/task.h"

namespace dlog::kafka {

class Gateway;

struct SignedIn {
    access::Caller caller;
    Session session;
    /// Came already and was not looked at.
    Buffer unread;
};

/// Has the client sign in. Returns nothing when it did not, in time or at all: the log says why,
/// and the connection is to be dropped. Takes little memory, whatever the client sends.
[[nodiscard]] port::Task<std::optional<SignedIn>> let_sign_in(Gateway* gateway,
                                                              port::Connection* connection,
                                                              bool is_private);

}  // namespace dlog::kafka
