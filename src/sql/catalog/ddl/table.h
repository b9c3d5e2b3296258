/// A table definition, as stored in the descriptor of its topic.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "ddl/database.h"
#include "schema/comments.h"
#include "schema/constraints.h"
#include "schema/indexes.h"

namespace dlog::ddl {

using Settings = std::map<std::string, std::string>;

struct Table {
    std::string name;
    /// The topic as last loaded or saved. Null for a table that is being created.
    contract::TopicPtr topic = nullptr;
    std::vector<contract::Field> fields = {};
    std::vector<schema::Constraint> constraints = {};
    std::vector<schema::Index> indexes = {};
    std::vector<schema::Comment> comments = {};
    contract::DroppedColumns dropped = {};

    /// Null if there is none.
    [[nodiscard]] contract::Field* find_field(std::string_view column);
    /// Fails with 42703 if there is none.
    [[nodiscard]] Result<contract::Field*> field(std::string_view column);
    /// Null if there is none. Foreign keys of other tables do not count.
    [[nodiscard]] schema::Constraint* find_constraint(std::string_view constraint);
    /// The PRIMARY KEY columns in declared order; empty if there is no key.
    [[nodiscard]] std::vector<std::string> key_columns() const;
    [[nodiscard]] std::string key_name() const;
    /// The names of all indexes, including those of the primary key and UNIQUE constraints.
    [[nodiscard]] std::vector<std::string> index_names() const;
    /// Replaces a comment. An empty text removes it.
    void set_comment(std::string_view kind, std::string_view part, std::string text);
};

[[nodiscard]] Table table_of(const contract::TopicPtr& topic);
/// Fails if there is no topic of this name.
[[nodiscard]] Result<Table> read_table(Database& database, const std::string& name);
/// Like `read_table`, for a table that the statement may change: it locks the table.
[[nodiscard]] Result<Table> load_table(Database& database, const std::string& name);
/// Creates or alters the topic, applying `settings` in addition to the table definition. Also
/// creates or drops its conflict table.
[[nodiscard]] Done save_table(Database& database, Table& table, Settings settings = {});

/// The default topic settings for a table with a primary key.
[[nodiscard]] Settings keyed_settings();
[[nodiscard]] std::string conflict_table_name(std::string_view table);
/// Fails with 42939 for the name of a conflict table.
[[nodiscard]] Done check_not_reserved(const std::string& name);
[[nodiscard]] Done drop_conflict_table(Database& database, const std::string& table);

/// Returns the lowercase full names of all tables and indexes. `changed` overrides its saved
/// version.
[[nodiscard]] Result<std::set<std::string>> relation_names(Database& database,
                                                           const Table* changed = nullptr);
/// Fails with 42P07 if a table or an index has the name.
[[nodiscard]] Done check_free(Database& database, const std::string& name,
                              const Table* changed = nullptr);

/// Whether the table has a row for which the condition is true.
[[nodiscard]] Result<bool> has_rows(Database& database, const Table& table,
                                    const std::string& condition = "true");

}  // namespace dlog::ddl
