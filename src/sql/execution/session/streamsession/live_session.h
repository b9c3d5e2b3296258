/// The session that runs a live query's statements. It is independent of the calling session: it
/// uses PostgreSQL's division and UTC, and has no temporary tables.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "duck/sql_trees.h"
#include "session/session.h"
#include "session/streamsession/pinned_log.h"
#include "session/streamsession/record_guards.h"

namespace dlog::duck {

/// Selects the keys of a row's JSON object: stored member names, or current column names. They
/// differ after a rename, and the record decoder needs member names.
enum class ImageNames : std::uint8_t { kMembers, kColumns };

/// The rows of a result. They count towards DuckDB's memory limit and may spill to disk.
using Collected = duckdb::unique_ptr<duckdb::ColumnDataCollection>;

/// Not thread-safe. The functions throw on error.
class LiveSession {
  public:
    /// Reads from `log`. Interrupting `outer` also interrupts this session.
    LiveSession(DuckSession& outer, std::shared_ptr<contract::Log> log);

    DuckSession& session() { return *session_; }
    duckdb::ClientContext& context() { return session_->context(); }
    /// The underlying log, and the pinned snapshot of it that statements see.
    contract::Log& log() { return *log_; }
    PinnedLog& pinned() { return *pinned_; }
    /// Sets `SessionState::has_plain_names` for all later queries.
    void set_plain_names(bool has_them) { has_plain_names_ = has_them; }
    /// Throws 57014 if the outer session was interrupted.
    void check_interrupt();

    /// Binds the query without running it, and calls `look` with the planner.
    void bind(const duckdb::QueryNode& query, const std::function<void(duckdb::Planner&)>& look);
    /// Returns the types of the query's columns, or nullopt if it cannot be bound.
    std::optional<duckdb::vector<duckdb::LogicalType>> types_of(const duckdb::QueryNode& query);
    Collected run(QueryTree query);
    /// From now on, `run` omits the topics' records that fail a query (`record_guards.h`).
    void skip_failed_records(std::set<std::string> topics, ResultCheck check);
    [[nodiscard]] bool checks_results() const { return guards_ && guards_->check().run; }
    /// Makes a record fail the query again.
    void stop_skipping() { is_skipping_ = false; }
    /// Ends the skipping, and returns the records that were left out.
    FailedRecords take_failed_records();
    /// Until `take_failed_records`, a record whose schema is unknown counts as failed. If it cannot
    /// be skipped, it fails the query.
    void require_known_schemas();
    /// Looks up rows of a keyed topic by key; `keys` has one list per partition. Reads the pinned
    /// state, or the state at the `earlier` cuts.
    std::vector<RowImage> look_up(const contract::TopicPtr& topic,
                                  std::span<const std::vector<std::string>> keys,
                                  const PinnedLog::Ranges& earlier = {},
                                  ImageNames names = ImageNames::kMembers);
    /// Returns the rows that these records of a keyed topic's partition stand for, in order and by
    /// column names. There may be at most STANDARD_VECTOR_SIZE.
    std::vector<RowImage> rows_of(const contract::TopicPtr& topic, std::int32_t partition,
                                  std::span<const contract::Record> records);

  private:
    Collected execute(QueryTree query);

    const std::shared_ptr<contract::Log> log_;
    const std::shared_ptr<PinnedLog> pinned_;
    const std::shared_ptr<DuckSession> session_;
    bool has_plain_names_ = false;
    bool is_skipping_ = false;
    duckdb::shared_ptr<RecordGuards> guards_;
};

/// Runs a statement in the user's session. If `run` throws, the session's transaction is aborted.
contract::Result<std::unique_ptr<contract::Rows>> guarded(
    DuckSession& session, const std::function<std::unique_ptr<contract::Rows>()>& run);

/// Whether the error means that a refresh has lost a race, so that a later one may succeed.
bool has_lost_race(const std::exception& thrown);

/// Returns the SQLSTATE of an exception thrown by this module.
std::string sqlstate_of(const std::exception& thrown);

}  // namespace dlog::duck
