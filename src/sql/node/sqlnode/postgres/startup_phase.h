/// The startup phase of a connection, before the first query (PostgreSQL's documentation, chapter
/// 55.2.1).
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "access/principal.h"
#include "base/time.h"
#include "guard/acceptor.h"
#include "guard/core_guard.h"
#include "port/net.h"
#include "port/task.h"
#include "sqlnode/postgres/cancel_keys.h"

namespace dlog::postgres {

/// The listener's authentication and encryption requirements.
struct StartupRules {
    bool requires_sasl = false;
    bool needs_encryption = false;
};

struct Client {
    port::ConnectionPtr connection;
    access::Caller caller;
    /// The startup message's parameters, validated by `wire::Settings`.
    std::vector<std::pair<std::string, std::string>> parameters = {};
    /// When the client's authentication expires.
    Instant ends = kNever;
    std::string database = {};  ///< empty for the default database
};

/// Runs the startup phase. Returns nothing if it fails or exceeds the authentication timeout, or if
/// the client only sent a cancel request. `guard` and `keys` must outlive the call. Memory use is
/// small regardless of what the client sends.
[[nodiscard]] port::Task<std::optional<Client>> let_in(guard::CoreGuard* guard, CancelKeys* keys,
                                                       StartupRules rules,
                                                       port::ConnectionPtr connection,
                                                       access::Caller caller);

}  // namespace dlog::postgres
