/// The interface through which DDL statements access their session.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "contract/log.h"
#include "schema/indexes.h"
#include "schema/sequence.h"
#include "statements/names/binding.h"

namespace dlog::ddl {

using contract::Result;
using Done = Result<void>;

/// The last value that a sequence returned, or its next value if `is_called` is false.
struct SequenceValue {
    std::int64_t last = 0;
    bool is_called = false;
};

/// A column of a temporary table whose default is the next value of a sequence.
struct SequenceUse {
    std::string table;
    std::string column;
    std::string sequence;
};

/// One transaction of a session. Its changes are visible to all later calls.
class Database {
  public:
    virtual ~Database() = default;

    [[nodiscard]] virtual Result<std::vector<contract::TopicPtr>> topics() = 0;
    /// Returns null if no topic has exactly this name, or if it is not visible to the user.
    [[nodiscard]] virtual Result<contract::TopicPtr> find(const std::string& name) = 0;
    /// See `Log::find_at`.
    [[nodiscard]] virtual Result<contract::TopicPtr> find_at(const std::string& name,
                                                             std::int64_t time_ns) = 0;
    /// Like `find`, but takes an exclusive lock on the table first, which waits for its writers.
    /// Under READ COMMITTED, the result and later reads show all that those have committed.
    [[nodiscard]] virtual Result<contract::TopicPtr> lock(const std::string& name) = 0;
    [[nodiscard]] virtual Result<std::vector<contract::TopicPtr>> dropped_topics() = 0;
    /// The error for a name that `find` has not found: 42P01, or 42501.
    [[nodiscard]] virtual contract::Error missing(const std::string& name) = 0;
    [[nodiscard]] virtual bool may_alter(const std::string& name) = 0;
    /// See `Log::database`.
    [[nodiscard]] virtual std::string_view database_name() = 0;
    [[nodiscard]] virtual Done create(contract::NewTopic topic) = 0;
    [[nodiscard]] virtual Done alter(const contract::TopicPtr& topic,
                                     contract::TopicChange change) = 0;
    /// See `LogTransaction::give_row_ids`.
    [[nodiscard]] virtual Done give_row_ids(const contract::TopicPtr& topic) = 0;
    /// Whether any record of a table with row ids has a key of its producer, which SQL cannot see.
    [[nodiscard]] virtual Result<bool> has_producer_keys(const contract::TopicPtr& topic) = 0;
    [[nodiscard]] virtual Done drop(const contract::TopicPtr& topic) = 0;
    // See `StagedLog` for these.
    [[nodiscard]] virtual Done purge(const contract::TopicPtr& topic) = 0;
    [[nodiscard]] virtual Done rename(const contract::TopicPtr& topic, const std::string& name) = 0;
    [[nodiscard]] virtual Done restore(const contract::TopicPtr& topic,
                                       const std::string& name) = 0;
    [[nodiscard]] virtual Done set_owner(const contract::TopicPtr& topic,
                                         const std::string& owner) = 0;

    /// Runs a statement in the engine. Returns the first result value, which must be text, or
    /// `nullopt` if it is NULL or absent.
    [[nodiscard]] virtual Result<std::optional<std::string>> ask(const std::string& sql) = 0;
    /// Runs the client's own statement in the engine, which keeps the temporary objects.
    [[nodiscard]] virtual Done run_as_written(const std::string& text) = 0;
    /// Parses a stored query or expression. It has no references if it does not parse.
    [[nodiscard]] virtual names::ReferencingSql references(std::string_view sql) = 0;
    /// Returns the names of a query's columns, without running it.
    [[nodiscard]] virtual Result<std::vector<std::string>> column_names(
        const std::string& query) = 0;
    /// Runs a statement that writes rows, without enforcing the table's constraints.
    [[nodiscard]] virtual Done rewrite(const std::string& sql) = 0;
    /// Inserts the query's rows into a keyed table, like `rewrite`. Each row ends with an extra
    /// JSON object, whose undeclared members are preserved in the new record.
    [[nodiscard]] virtual Done copy_rows(const std::string& table, const std::string& query) = 0;
    /// Deletes all rows of a table, ignoring foreign keys that reference them.
    [[nodiscard]] virtual Done empty(const std::string& table) = 0;
    /// Returns the engine's spelling of a type. Fails with 42704 if the type does not exist.
    [[nodiscard]] virtual Result<std::string> type_name(std::string_view type) = 0;
    /// Fails with 0A000 unless the CHECK or index expression is safe for other users, who evaluate
    /// it with their own privileges.
    [[nodiscard]] virtual Done check_expression(const contract::TopicPtr& table,
                                                const std::string& sql) = 0;
    /// Like `check_expression`. Fails with 42501 if the default's author lacks a privilege.
    [[nodiscard]] virtual Done check_default(const contract::TopicPtr& table,
                                             const contract::Field& column) = 0;
    /// Returns the zero-based indexes of the expression's tokens that refer to the column.
    [[nodiscard]] virtual Result<std::set<std::size_t>> column_tokens(
        std::string_view sql, const std::string& table, const std::string& column) = 0;
    /// Returns the objects that a SELECT names, including missing tables, and the columns it uses.
    [[nodiscard]] virtual std::vector<schema::Dependency> dependencies_in(
        const std::string& query) = 0;
    /// Whether the authors of a stored view, or the owner of a live one, may read the table.
    [[nodiscard]] virtual bool may_read(const contract::Topic& view, const std::string& table) = 0;
    /// Fails if the topic's SQL cannot be written with the present names of its dependencies.
    [[nodiscard]] virtual Done check_present_names(const contract::TopicPtr& topic) = 0;
    /// Returns a SELECT with its names qualified, so that a later column cannot change its meaning.
    [[nodiscard]] virtual Result<std::string> resolved_query(const std::string& query) = 0;
    /// Fails unless the engine supports the index. Normalizes column names to the topic's spelling.
    [[nodiscard]] virtual Done check_index(const contract::Topic& topic, schema::Index& index) = 0;
    virtual void notice(std::string message) = 0;
    /// Completes DROP IF EXISTS of an object that does not exist, such as `table "t"`. The
    /// statement may repeat one whose outcome was unknown, so it waits for stale nodes like any
    /// DROP.
    [[nodiscard]] virtual Done skip_drop(const std::string& object) = 0;

    /// Unlike `setval`, it takes effect at COMMIT.
    [[nodiscard]] virtual Done set_value(const contract::TopicPtr& sequence,
                                         SequenceValue value) = 0;

    /// Implements SET CONSTRAINTS. An empty list means ALL.
    [[nodiscard]] virtual Done defer(std::vector<std::string> names, bool is_deferred) = 0;
    /// Runs the deferred constraint checks now.
    [[nodiscard]] virtual Done check_deferred() = 0;

    /// Whether the session has a temporary table, view or index with this name.
    [[nodiscard]] virtual bool is_temporary(const std::string& name) = 0;
    /// The declared type of a temporary table's column, such as `VARCHAR(20)`. Empty if unknown.
    [[nodiscard]] virtual std::string temporary_type(const std::string& table,
                                                     const std::string& column) = 0;
    /// Call it only after the transaction has created or altered the table.
    [[nodiscard]] virtual Done set_temporary_type(const std::string& table,
                                                  const std::string& column,
                                                  const std::string& type) = 0;
    /// Makes the column whose default reads `sequence` an identity column of the new table.
    [[nodiscard]] virtual Done set_temporary_identity(const std::string& table,
                                                      const std::string& sequence,
                                                      bool is_always) = 0;
    virtual void drop_at_commit(const std::string& temporary_table) = 0;
    [[nodiscard]] virtual Result<std::vector<SequenceUse>> temporary_sequence_uses() = 0;
    /// Null if the session has none of this name.
    [[nodiscard]] virtual const schema::Sequence* temporary_sequence(const std::string& name) = 0;
    /// Creates or replaces the temporary sequence, or drops it if `sequence` is `nullopt`.
    [[nodiscard]] virtual Done set_temporary_sequence(const std::string& name,
                                                      std::optional<schema::Sequence> sequence) = 0;
};

}  // namespace dlog::ddl
