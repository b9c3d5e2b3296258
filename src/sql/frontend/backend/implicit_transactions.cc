// The statements of one simple query, or of a pipeline up to its Sync, form one implicit
// transaction (PostgreSQL documentation, chapters 55.2.2.1 and 55.2.4). A single statement needs
// none, so it can be retried automatically after a conflict.
#include <algorithm>
#include <array>

#include "backend/backend.h"
#include "base/result.h"

namespace dlog::backend {

using contract::TransactionState;

namespace {

/// The command tags of statements that get no implicit transaction: they begin or end a transaction
/// themselves, or the engine needs none for them.
constexpr std::array<std::string_view, 10> kTagsWithout = {
    "BEGIN", "START TRANSACTION", "COMMIT",         "ROLLBACK",   "SET", "RESET",
    "SHOW",  "DEALLOCATE",        "DEALLOCATE ALL", "DISCARD ALL"};

}  // namespace

bool Backend::may_execute_more(ByteView input) {
    while (true) {
        const auto message = wire::first_message(input);
        if (!message || !*message) return true;
        const char type = (*message)->type;
        if (type == wire::from_client::kSync) return false;
        if (type == wire::from_client::kExecute || type == wire::from_client::kQuery) return true;
        input = input.subspan(wire::kHeadBytes + (*message)->body.size());
    }
}

Backend::Done Backend::begin_implicitly(Turn& turn, const Prepared& prepared) {
    if (!has_more_statements_ || turn.session.transaction() != TransactionState::kNone) return {};
    if (prepared.statement != nullptr && !prepared.copy &&
        std::ranges::find(kTagsWithout, prepared.statement->tag()) != kTagsWithout.end()) {
        return {};
    }
    DLOG_TRY(run_quietly(turn, "BEGIN"));
    client_.begin_transaction();
    is_implicit_ = true;
    return {};
}

Backend::Done Backend::commit_implicitly(Turn& turn) {
    if (!is_implicit_) return {};
    // Drop non-holdable portals first, so that their rows are not buffered.
    std::erase_if(portals_, [](const auto& entry) { return !entry.second->cursor.is_held; });
    DLOG_TRY(run_quietly(turn, "COMMIT"));
    is_implicit_ = false;
    return {};
}

Backend::Done Backend::run_quietly(Turn& turn, std::string_view text) {
    detach_rows();
    DLOG_TRY(run_text(turn.session, text));
    return {};
}

/// Ends transaction-scoped state: portals and setting changes.
void Backend::end_transaction(bool is_committed) {
    is_implicit_ = false;
    savepoints_.clear();
    std::erase_if(portals_, [&](const auto& entry) {
        Portal& portal = *entry.second;
        portal.has_outlived = portal.has_outlived || (portal.cursor.is_held && is_committed);
        return !portal.has_outlived;
    });
    client_.end_transaction(is_committed);
}

}  // namespace dlog::backend
