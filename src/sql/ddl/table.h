/// The definition of a table, as it lies in the settings of its topic.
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
    /// As it was loaded or saved last. Null for a table that is being created.
    contract::TopicPtr topic = nullptr;
    std::vector<contract::Field> fields = {};
    std::vector<schema::Constraint> constraints = {};
    std::vector<schema::Index> indexes = {};
    std::vector<schema::Comment> comments = {};

    /// Null if there is none.
    [[nodiscard]] contract::Field* find_field(std::string_view column);
    /// Fails with 42703 if there is none.
    [[nodiscard]] Result<contract::Field*> field(std::string_view column);
    /// Null if there is none. Foreign keys of other tables do not count.
    [[nodiscard]] schema::Constraint* find_constraint(std::string_view constraint);
    /// The columns of the PRIMARY KEY in the order that it names them; empty if there is none.
    [[nodiscard]] std::vector<std::string> key_columns() const;
    [[nodiscard]] std::string key_name() const;
    /// The names of its indexes, with those of its key and its UNIQUE constraints.
    [[nodiscard]] std::vector<std::string> index_names() const;
    /// Replaces a comment. An empty text removes it.
    void set_comment(std::string_view kind, std::string_view part, std::string text);
};

[[nodiscard]] Table table_of(const contract::TopicPtr& topic);
/// Fails if there is no topic of this name.
[[nodiscard]] Result<Table> load_table(Database& database, const std::string& name);
/// Creates the topic or changes it, with the `settings` beside those of the definition. Creates or
/// drops its companion too.
[[nodiscard]] Done save_table(Database& database, Table& table, Settings settings = {});

/// The settings of a topic whose newest record of each key is a row.
[[nodiscard]] Settings keyed_settings();
[[nodiscard]] std::string companion_name(std::string_view table);
[[nodiscard]] Done drop_companion(Database& database, const std::string& table);

/// The names of all tables and their indexes, in small letters. `changed` counts as it is now.
[[nodiscard]] Result<std::set<std::string>> relation_names(Database& database,
                                                           const Table* changed = nullptr);
/// Fails with 42P07 if a table or an index has the name.
[[nodiscard]] Done check_free(Database& database, const std::string& name,
                              const Table* changed = nullptr);

/// Whether the table has a row for which the condition is true.
[[nodiscard]] Result<bool> has_rows(Database& database, const Table& table,
                                    const std::string& condition = "true");

}  // namespace dlog::ddl
