/// How a client comes in: what it says before its first query (PostgreSQL's documentation, chapter
/// 55.2.1).
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "access/principal.h"
#include "base/time.h"
#include "guard/core_guard.h"
#include "guard/acceptor.h"
#include "port/net.h"
#include "port/task.h"
#include "postgres/cancel_keys.h"

namespace dlog::postgres {

/// The demands on clients.
struct StartupRules {
    bool asks_to_sign_in = false;
    bool needs_encryption = false;
};

struct Client {
    port::ConnectionPtr connection;
    access::Caller caller;
    /// The parameters of its first message, which `wire::Settings` accepts.
    std::vector<std::pair<std::string, std::string>> parameters = {};
    /// When the client's sign-in ends.
    Instant ends = kNever;
};

/// Returns nothing when the client did not come in, within the time that a sign-in may take or at
/// all, or only wanted to cancel something. `guard` and `keys` outlive it. Takes little memory,
/// whatever the client sends.
[[nodiscard]] port::Task<std::optional<Client>> let_in(guard::CoreGuard* guard, CancelKeys* keys,
                                                       StartupRules rules,
                                                       port::ConnectionPtr connection,
                                                       access::Caller caller);

}  // namespace dlog::postgres
