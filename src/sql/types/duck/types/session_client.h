/// Gives casts and functions access to the settings of the session's client.
#pragma once

#include "contract/client.h"
#include "duck/duckdb.h"
#include "pgtypes/style.h"

namespace dlog::duck {

/// The part of `SessionState` that types depend on.
struct ClientState : duckdb::ClientContextState {
    static constexpr const char* kName = "dlog_session";
    contract::Client* client = nullptr;  ///< null unless it uses the PostgreSQL protocol
};

/// Returns null unless the session's client uses the PostgreSQL protocol.
contract::Client* client_of(duckdb::ClientContext& context);

/// Returns the session's DateStyle and IntervalStyle. The time zone is not set.
pgtypes::Style style_of(duckdb::ClientContext& context);

}  // namespace dlog::duck
