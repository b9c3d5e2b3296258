#include "ddl/like_clause.h"

#include <set>
#include <utility>

#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"

namespace dlog::ddl {

namespace {

using LikeParts = std::set<std::string_view>;

/// The copy of an identity column gets a sequence of its own, with the same options.
Result<parser::Identity> identity_like(Database& database, const schema::Constraint& source) {
    DLOG_TRY_ASSIGN(const Table table, read_table(database, source.name));
    const auto& sequence = table.topic->sequence;
    if (!sequence)
        return fail(sqlstate::kWrongObjectType, quoted(table.name) + " is not a sequence");
    return parser::Identity{.is_always = source.is_always,
                            .options = {.increment = sequence->increment,
                                        .least = std::optional(sequence->least),
                                        .most = std::optional(sequence->most),
                                        .start = sequence->start,
                                        .cache = sequence->cache,
                                        .is_cycling = sequence->is_cycling}};
}

Result<ColumnDefinition> column_like(Database& database, Table& source,
                                     const contract::Field& field, const LikeParts& parts) {
    ColumnDefinition column{.field = {.name = field.name,
                                      .type = field.type,
                                      .is_required = field.is_required || field.is_key,
                                      .domain = field.domain}};
    const schema::Constraint* const identity = find_identity(source, field.name);
    if (identity != nullptr && parts.contains("identity")) {
        DLOG_TRY_ASSIGN(column.identity, identity_like(database, *identity));
    }
    // The session's user becomes the author of the copy, and may have more privileges.
    if (identity == nullptr && parts.contains(field.is_generated() ? "generated" : "defaults"))
        DLOG_TRY(database.check_default(source.topic, field));
    if (identity == nullptr && parts.contains("defaults"))
        column.field.default_value = field.default_value;
    if (parts.contains("generated")) {
        column.field.generation = field.generation;
        column.field.is_stored = field.is_stored;
    }
    return column;
}

/// The copies get new names, because the names of indexes are unique in a schema.
void add_indexes_like(Table& source, TableDefinition& definition) {
    using schema::ConstraintKind;
    if (auto key = source.key_columns(); !key.empty())
        definition.constraints.push_back(
            {.name = "", .kind = ConstraintKind::kPrimaryKey, .columns = std::move(key)});
    for (const schema::Constraint& constraint : source.constraints)
        if (constraint.kind == ConstraintKind::kUnique || constraint.kind == ConstraintKind::kIndex)
            definition.constraints.emplace_back(constraint).name.clear();
    for (const schema::Index& index : source.indexes) {
        const schema::Constraint* const backed = source.find_constraint(index.name);
        if (backed == nullptr || !backed->is_unique)
            definition.indexes.emplace_back(index).name.clear();
    }
}

}  // namespace

Done add_like(Database& database, const parser::Like& like, TableDefinition& definition) {
    const std::string& name = like.source;
    const LikeParts& parts = like.parts;
    const auto reject_source = [&] {
        return reject("LIKE cannot copy " + quoted(name) +
                          ": it must be a table that declares its columns, and not a temporary one",
                      "CREATE TABLE new AS SELECT * FROM old WITH NO DATA copies the columns.");
    };
    if (database.is_temporary(name)) return reject_source();
    DLOG_TRY_ASSIGN(Table source, read_table(database, name));
    if (source.fields.empty() || source.topic->sequence) return reject_source();
    DLOG_TRY(check_column_count(definition.columns.size() + source.fields.size()));
    for (const contract::Field& field : source.fields) {
        DLOG_TRY_ASSIGN(definition.columns.emplace_back(),
                        column_like(database, source, field, parts));
    }
    if (parts.contains("indexes")) add_indexes_like(source, definition);
    for (const schema::Constraint& constraint : source.constraints)
        if (constraint.kind == schema::ConstraintKind::kCheck && parts.contains("constraints"))
            definition.constraints.push_back(constraint);
    for (const schema::Comment& comment : source.comments)
        if (comment.kind == "column" && parts.contains("comments"))
            definition.comments.push_back(comment);
    return {};
}

}  // namespace dlog::ddl
