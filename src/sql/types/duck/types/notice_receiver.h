/// The receiver of a session's warnings about time travel.
#pragma once

#include "contract/client.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Unlike `ClientState`, it also has the client of an HTTP statement.
struct NoticeReceiver : duckdb::ClientContextState {
    contract::Client* client = nullptr;  ///< null for the node's own statements

    static NoticeReceiver& of(duckdb::ClientContext& context) {
        return *context.registered_state->GetOrCreate<NoticeReceiver>("dlog_notice_receiver");
    }
};

}  // namespace dlog::duck
