// SQL cursors: portals created by DECLARE and read by FETCH.
#include <algorithm>
#include <cstdlib>
#include <utility>

#include "backend/backend.h"
#include "backend/local_statement.h"
#include "base/result.h"
#include "base/sqlstate.h"

namespace dlog::backend {

namespace {

contract::Error no_cursor(const std::string& name) {
    return {.sqlstate = sqlstate::kInvalidCursorName,
            .message = "cursor \"" + name + "\" does not exist"};
}

contract::Error forward_only() {
    return {.sqlstate = sqlstate::kObjectNotInPrerequisiteState,
            .message = "cursor can only scan forward",
            .hint = "Declare it with SCROLL option to enable backward scan."};
}

bool has_same_type(const contract::Column& one, const contract::Column& other) {
    return one.type == other.type && one.is_list == other.is_list && one.oid == other.oid;
}

}  // namespace

contract::Result<std::shared_ptr<contract::Statement>> Backend::declare_statement(
    Turn& turn, std::string_view text) {
    DLOG_TRY_ASSIGN(const Declare declare, parse_declare(text));
    DLOG_TRY_ASSIGN(const PreparedPtr query, prepare(turn, declare.query, {}));
    if (query->copy || query->is_local || query->columns().empty() ||
        query->statement->tag() != "SELECT") {
        return contract::fail(sqlstate::kSyntaxError,
                              "a cursor requires a query that returns rows");
    }
    auto statement = std::make_shared<LocalStatement>(
        "DECLARE CURSOR", std::vector<std::string>(),
        [this, name = declare.name, options = declare.options,
         query](LocalStatement::Values values) -> contract::Result<LocalStatement::Table> {
            auto cursor = std::make_shared<Portal>();
            cursor->prepared = query;
            cursor->values.assign(values.begin(), values.end());
            cursor->cursor = options;
            DLOG_TRY(open_cursor(name, std::move(cursor)));
            return LocalStatement::Table();
        });
    statement->set_parameters(query->statement->parameters());
    return statement;
}

/// The query starts immediately, so the cursor sees a snapshot from the time of DECLARE.
Backend::Done Backend::open_cursor(const std::string& name, PortalPtr cursor) {
    if (!cursor->cursor.is_held && session_->transaction() == contract::TransactionState::kNone) {
        return contract::fail(sqlstate::kNoActiveSqlTransaction,
                              "DECLARE CURSOR can only be used in transaction blocks");
    }
    DLOG_TRY(check_new_portal(name, 0));
    DLOG_TRY(run_query(*cursor));
    if (cursor->cursor.is_scrollable) DLOG_TRY(cursor->rows->keep_all());
    portals_.emplace(name, std::move(cursor));
    return {};
}

contract::Result<Backend::PortalPtr> Backend::find_cursor(const std::string& name) const {
    const auto found = portals_.find(name);
    if (found == portals_.end()) return unexpected(no_cursor(name));
    // COPY uses its own protocol messages, and a FETCH from a FETCH could recurse without limit.
    const Prepared& query = *found->second->prepared;
    if (query.statement == nullptr || query.copy || query.fetch) {
        return contract::fail(sqlstate::kObjectNotInPrerequisiteState,
                              "portal \"" + name + "\" does not hold a query",
                              "DECLARE name CURSOR FOR SELECT ...");
    }
    return found->second;
}

Backend::Done Backend::prepare_fetch(Prepared& prepared) const {
    DLOG_TRY_ASSIGN(prepared.fetch, parse_fetch(prepared.text));
    DLOG_TRY_ASSIGN(const PortalPtr cursor, find_cursor(prepared.fetch->cursor));
    prepared.statement = cursor->prepared->statement;
    prepared.has_binary_rows = cursor->cursor.is_binary;
    return {};
}

/// Attaches a FETCH portal to its cursor's rows and seeks to the first row to send.
Backend::Done Backend::open_fetch(Portal& portal) {
    const Fetch& fetch = *portal.prepared->fetch;
    DLOG_TRY(expect_no_failure());
    // The name may refer to a different cursor than when the FETCH was prepared.
    DLOG_TRY_ASSIGN(const PortalPtr cursor, find_cursor(fetch.cursor));
    if (!std::ranges::equal(cursor->prepared->columns(), portal.prepared->statement->columns(),
                            has_same_type)) {
        return contract::fail(sqlstate::kFeatureNotSupported,
                              "cached plan must not change result type");
    }
    if (cursor->rows == nullptr) DLOG_TRY(run_query(*cursor));
    ResultRows& rows = *cursor->rows;
    portal.source = cursor;
    portal.rows = cursor->rows;
    if (fetch.way == Fetch::Direction::kRows) {
        portal.left = static_cast<std::uint64_t>(std::abs(fetch.count));
        portal.is_backward = fetch.count < 0;
        if (portal.is_backward && !rows.has_all()) return unexpected(forward_only());
        return {};
    }
    const bool is_from_end = fetch.way == Fetch::Direction::kAbsolute && fetch.count < 0;
    const std::int64_t from = is_from_end                                ? rows.size() + 1
                              : fetch.way == Fetch::Direction::kRelative ? rows.position()
                                                                         : 0;
    const std::int64_t wanted = std::max<std::int64_t>(from + fetch.count, 0);
    const std::int64_t before = std::max<std::int64_t>(wanted - 1, 0);
    if (!rows.has_all() && (is_from_end || before < rows.position())) {
        return unexpected(forward_only());
    }
    portal.left = wanted > 0 ? 1 : 0;
    return rows.move_to(before);
}

}  // namespace dlog::backend
