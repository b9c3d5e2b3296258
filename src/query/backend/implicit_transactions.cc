// The statements of one simple query, and those of a pipeline up to its Sync, are one transaction
// (PostgreSQL's documentation, chapters 55.2.2.1 and 55.2.4). A statement that comes alone needs
// none, and can then run again by itself after a conflict.
#include <algorithm>
#include <array>

#include "backend/backend.h"
#include "base/result.h"

namespace dlog::backend {

using contract::TransactionState;

namespace {

/// Statements that begin or end a transaction themselves, or for which the engine needs none.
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
    is_implicit_ = true;
    return {};
}

Backend::Done Backend::commit_implicitly(Turn& turn) {
    if (!is_implicit_) return {};
    // Their rows need not be kept.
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

/// Ends what lasts as long as a transaction: portals, and the changes of settings.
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
