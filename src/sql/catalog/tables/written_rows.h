/// Queues the rows that a statement has written to tables with constraints, until
/// `constraint_checks.h` checks them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "schema/constraints.h"
#include "tables/keyed_table.h"

namespace dlog::duck {

using RowsPtr = std::shared_ptr<duckdb::ColumnDataCollection>;
using Constraints = std::shared_ptr<const std::vector<schema::Constraint>>;

/// Whether the constraint is a unique key, or either side of a foreign key.
[[nodiscard]] bool has_key(const schema::Constraint& constraint);
/// Whether a write can violate the constraint.
[[nodiscard]] bool concerns_writes(const schema::Constraint& constraint);
/// Returns the topic's constraints, or null if none of them applies to writes.
[[nodiscard]] Constraints constraints_of(const contract::TopicPtr& topic);

/// The rows of one write action on one table. They have the table's own columns.
struct WrittenRows {
    contract::TopicPtr topic;
    Constraints constraints;
    std::vector<std::string> names;
    /// The rows before the write. Null for an INSERT, and if the table has no unique or foreign key
    /// constraint.
    RowsPtr before;
    /// The rows after the write; null for a DELETE. For an UPDATE, they are in the order of
    /// `before`.
    RowsPtr after;
};

enum class Checking : std::uint8_t {
    kNobody,     ///< Writes to tables with constraints are rejected.
    kAfterward,  ///< The caller runs `take_written` after the statement.
    kClaimed,    ///< No checks, but transactions that depend on the rows still conflict.
    kWaived,     ///< The constraints are not enforced.
};

/// Sets how a session's writes are checked, for the lifetime of this guard.
class CheckingScope {
  public:
    CheckingScope(duckdb::ClientContext& context, Checking checking);
    CheckingScope(const CheckingScope&) = delete;
    CheckingScope& operator=(const CheckingScope&) = delete;
    ~CheckingScope();

  private:
    duckdb::ClientContext& context_;
    Checking before_;
};
[[nodiscard]] Checking checking_of(duckdb::ClientContext& context);

/// Whether rows deleted from the topic must be checked against foreign keys that reference it.
[[nodiscard]] bool is_referenced(duckdb::ClientContext& context, const contract::Topic& topic);

/// Queues the rows for `take_written`. Any thread of a statement may call it.
void add_written(duckdb::ClientContext& context, WrittenRows rows);
/// Removes and returns the oldest queued rows, or nothing if the queue is empty.
[[nodiscard]] std::optional<WrittenRows> take_written(duckdb::ClientContext& context);

/// The table function that returns the rows passed to `offer_rows`.
inline constexpr const char* kOfferedRows = "dlog_offered()";
/// Lets statements read the rows until the next call, or the end of the `CheckingScope`. If `topic`
/// is given, the columns have its declared types.
void offer_rows(duckdb::ClientContext& context, std::vector<std::string> names, RowsPtr rows,
                contract::TopicPtr topic = nullptr);
/// The topic of the rows that a scan of `kOfferedRows` reads. Null for other scans.
[[nodiscard]] const contract::Topic* offered_topic(const duckdb::LogicalGet& scan);
void add_offered_function(duckdb::DatabaseInstance& database);

/// Applies `copy_fitted` to the table's own columns in `rows`. An UPDATE skips time columns in keys
/// and foreign keys: it has already rounded those that it assigns, and must not change the key of a
/// row that another client wrote.
void fit_columns(duckdb::ClientContext& context, const LogTable& table, duckdb::DataChunk& rows,
                 bool is_update);
/// Computes the generated columns of `rows`. It is the last step of `fit_columns`.
void generate_columns(duckdb::ClientContext& context, const LogTable& table,
                      duckdb::DataChunk& rows);

}  // namespace dlog::duck
