/// The rows that a statement has written to tables with constraints. They wait here until
/// `constraint_checks.h` has looked at them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "tables/keyed_table.h"
#include "schema/constraints.h"

namespace dlog::duck {

using RowsPtr = std::shared_ptr<duckdb::ColumnDataCollection>;
using Constraints = std::shared_ptr<const std::vector<schema::Constraint>>;

/// The topic's constraints. Null if none of them concerns a write.
[[nodiscard]] Constraints constraints_of(duckdb::ClientContext& context,
                                         const contract::Topic& topic);

/// One action of a statement on one table. The rows have the table's own columns.
struct WrittenRows {
    contract::TopicPtr topic;
    Constraints constraints;
    std::vector<std::string> names;
    /// Null for an INSERT, and if no constraint has a key.
    RowsPtr before;
    /// Null for a DELETE. After an UPDATE, the rows are in the order of `before`.
    RowsPtr after;
};

/// Collects the rows of one action, chunk after chunk.
class RowCollector {
  public:
    /// Throws if the table has constraints, and nobody is going to check them.
    RowCollector(duckdb::ClientContext& context, LogTable& table);

    /// False if the table has no constraints: then it takes no rows.
    [[nodiscard]] bool is_wanted() const { return written_.constraints != nullptr; }
    /// Looks up the rows that are about to change, by the keys of their records. A row
    /// without one counts as all NULL.
    void add_before(const std::vector<std::optional<std::string>>& keys);
    void add_after(duckdb::DataChunk& rows);
    void finish();

  private:
    duckdb::ClientContext& context_;
    LogTable& table_;
    WrittenRows written_;
};

enum class Checking : std::uint8_t {
    kNobody,     ///< Tables with constraints take no writes.
    kAfterward,  ///< Somebody calls `take_written` after the statement.
    kClaimed,    ///< Only other transactions are kept from counting on the rows.
    kWaived,     ///< The rows are not held to the constraints.
};

/// Says who checks a session's writes, for as long as it lives.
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

/// Whether rows that leave the topic have to be checked against other tables.
[[nodiscard]] bool is_referenced(duckdb::ClientContext& context, const contract::Topic& topic);

/// Returns the oldest; nothing if none is left.
[[nodiscard]] std::optional<WrittenRows> take_written(duckdb::ClientContext& context);

/// The table function that has the rows of `offer_rows`.
inline constexpr const char* kOfferedRows = "dlog_offered()";
/// Lets statements read the rows until the next call, or the end of the `CheckingScope`. If they
/// are rows of a topic, their columns have its declared types.
void offer_rows(duckdb::ClientContext& context, std::vector<std::string> names, RowsPtr rows,
                contract::TopicPtr topic = nullptr);
/// The topic of the rows that a scan of `kOfferedRows` reads. Null for other scans.
[[nodiscard]] const contract::Topic* offered_topic(const duckdb::LogicalGet& scan);
void add_offered_function(duckdb::DatabaseInstance& database);

/// Applies `copy_fitted` to the table's own columns, which are in `rows`. An UPDATE leaves the
/// times in keys and foreign keys alone: it has rounded those that it assigns, and must not move a
/// row that another client has written.
void fit_columns(duckdb::ClientContext& context, const LogTable& table, duckdb::DataChunk& rows,
                 bool is_update);

}  // namespace dlog::duck
