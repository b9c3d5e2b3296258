/// The session in which the statements of one live query run. It is the same whoever has asked:
/// PostgreSQL's division, UTC, and no temporary tables.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "streaming/pinned_log.h"
#include "session/session.h"
#include "duck/sql_trees.h"

namespace dlog::duck {

/// The rows of an answer. They count towards DuckDB's memory, and may lie in its spill files.
using Collected = duckdb::unique_ptr<duckdb::ColumnDataCollection>;

/// For one thread at a time. Its functions throw.
class LiveSession {
  public:
    /// It reads `log`, and is interrupted with `outer`.
    LiveSession(DuckSession& outer, std::shared_ptr<contract::Log> log);

    DuckSession& session() { return *session_; }
    duckdb::ClientContext& context() { return session_->context(); }
    /// The log itself, and the part of it that statements see.
    contract::Log& log() { return *log_; }
    PinnedLog& pinned() { return *pinned_; }
    /// As `SessionState::has_plain_names`, for all later queries.
    void set_plain_names(bool has_them) { has_plain_names_ = has_them; }
    /// Throws 57014 if the outer session was interrupted.
    void check_interrupt();

    /// Binds the query without running it, and shows `look` the plan.
    void bind(const duckdb::QueryNode& query, const std::function<void(duckdb::Planner&)>& look);
    /// The types of the query's columns. Returns nothing if it cannot be bound.
    std::optional<duckdb::vector<duckdb::LogicalType>> types_of(const duckdb::QueryNode& query);
    Collected run(QueryTree query);
    /// Finds the rows of a keyed topic that have these keys, which are by partition: as it is
    /// pinned, or as it was before the offsets of `version`.
    std::vector<RowImage> look_up(const contract::TopicPtr& topic,
                                  std::span<const std::vector<std::string>> keys,
                                  const std::vector<std::int64_t>& version = {});

  private:
    const std::shared_ptr<contract::Log> log_;
    const std::shared_ptr<PinnedLog> pinned_;
    const std::shared_ptr<DuckSession> session_;
    bool has_plain_names_ = false;
};

/// Runs a statement of the user's session. If `run` throws, the session's transaction fails.
contract::Result<std::unique_ptr<contract::Rows>> guarded(
    DuckSession& session, const std::function<std::unique_ptr<contract::Rows>()>& run);

/// The SQLSTATE of what a function of this room has thrown.
std::string sqlstate_of(const std::exception& thrown);

}  // namespace dlog::duck
