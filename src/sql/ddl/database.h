/// All that a statement about tables asks of its session.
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

namespace dlog::ddl {

using contract::Result;
using Done = Result<void>;

/// The last value that a sequence has handed out; or the next one, if it `is_called` not yet.
struct SequenceValue {
    std::int64_t last = 0;
    bool is_called = false;
};

/// One transaction of a session. Its changes show in all later calls.
class Database {
  public:
    virtual ~Database() = default;

    [[nodiscard]] virtual Result<std::vector<contract::TopicPtr>> topics() = 0;
    /// Null if there is none, or the user may not know of it.
    [[nodiscard]] virtual Result<contract::TopicPtr> find(const std::string& name) = 0;
    /// The error for a name that `find` has not found: 42P01, or 42501.
    [[nodiscard]] virtual contract::Error missing(const std::string& name) = 0;
    [[nodiscard]] virtual bool may_alter(const std::string& name) = 0;
    [[nodiscard]] virtual Done create(contract::NewTopic topic) = 0;
    [[nodiscard]] virtual Done alter(const contract::TopicPtr& topic, contract::TopicChange change) = 0;
    [[nodiscard]] virtual Done drop(const contract::TopicPtr& topic) = 0;

    /// Has the engine run a statement. Returns the first value of its answer, which must be a text;
    /// nothing if that is NULL or there is none.
    [[nodiscard]] virtual Result<std::optional<std::string>> ask(const std::string& sql) = 0;
    /// Runs a statement that writes rows, which are not held to the table's constraints.
    [[nodiscard]] virtual Done rewrite(const std::string& sql) = 0;
    /// Inserts the query's rows into a keyed table, as `rewrite` does. After the table's columns
    /// each row has a JSON object, whose undeclared members the new record keeps.
    [[nodiscard]] virtual Done copy_rows(const std::string& table, const std::string& query) = 0;
    /// Deletes all rows of a table, whatever refers to them.
    [[nodiscard]] virtual Done empty(const std::string& table) = 0;
    /// The engine's spelling of a type. Fails with 42704 if it has none of this name.
    [[nodiscard]] virtual Result<std::string> type_name(std::string_view type) = 0;
    /// Other users compute a table's expressions with their own rights. Fails with 0A000 unless the
    /// check or index key is safe for them.
    [[nodiscard]] virtual Done check_expression(const contract::TopicPtr& table,
                                                const std::string& sql) = 0;
    /// Like `check_expression`. Fails with 42501 if the default's author lacks a privilege.
    [[nodiscard]] virtual Done check_default(const contract::TopicPtr& table,
                                             const contract::Field& column) = 0;
    /// The numbers, from 0, of the tokens in a table's expression that refer to the column.
    [[nodiscard]] virtual Result<std::set<std::size_t>> column_tokens(
        std::string_view sql, const std::string& table, const std::string& column) = 0;
    /// Whether the query of a stored or live view names the table; or its column, if not empty.
    /// False if the view's author may not read the table.
    [[nodiscard]] virtual bool view_refers_to(const contract::Topic& view, const std::string& table,
                                              const std::string& column) = 0;
    /// Fails unless the engine can serve the index. Spells its columns as the topic does.
    [[nodiscard]] virtual Done check_index(const contract::Topic& topic, schema::Index& index) = 0;
    virtual void notice(std::string message) = 0;

    [[nodiscard]] virtual Result<SequenceValue> value_of(const contract::TopicPtr& sequence) = 0;
    /// Unlike `setval`, it takes effect at COMMIT.
    [[nodiscard]] virtual Done set_value(const contract::TopicPtr& sequence, SequenceValue value) = 0;

    /// Does SET CONSTRAINTS. No names stand for all.
    [[nodiscard]] virtual Done defer(std::vector<std::string> names, bool is_deferred) = 0;
    /// Makes the checks that wait for COMMIT now.
    [[nodiscard]] virtual Done check_deferred() = 0;

    /// Whether the session has a table, a view or an index of its own by this name.
    [[nodiscard]] virtual bool is_temporary(const std::string& name) = 0;
    /// The declared type of a temporary table's column, such as `VARCHAR(20)`. Empty if unknown.
    [[nodiscard]] virtual std::string temporary_type(const std::string& table,
                                                     const std::string& column) = 0;
    /// Call it only after the transaction has created or altered the table.
    [[nodiscard]] virtual Done set_temporary_type(const std::string& table,
                                                  const std::string& column,
                                                  const std::string& type) = 0;
    virtual void drop_at_commit(const std::string& temporary_table) = 0;
    /// Null if the session has none of this name.
    [[nodiscard]] virtual const schema::Sequence* temporary_sequence(const std::string& name) = 0;
    /// Makes it anew, or removes it.
    [[nodiscard]] virtual Done set_temporary_sequence(const std::string& name,
                                                      std::optional<schema::Sequence> sequence) = 0;
};

}  // namespace dlog::ddl
