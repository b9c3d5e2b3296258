#include "duck/schema_changes.h"

#include <algorithm>

#include <duckdb/parser/constraints/not_null_constraint.hpp>
#include <duckdb/parser/constraints/unique_constraint.hpp>
#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/planner/binder.hpp>
#include <duckdb/planner/expression_binder/constant_binder.hpp>

#include "base/assert.h"
#include "duck/column_defaults.h"
#include "duck/errors.h"
#include "duck/index_statement.h"
#include "duck/transaction.h"

namespace dlog::duck {
namespace {

/// Seven days: how far back AT can go unless the statement says otherwise.
constexpr const char* kHistoryMs = "604800000";

/// Marks the columns of the PRIMARY KEY and those that are NOT NULL. A topic keeps no other
/// constraints.
void set_constraints(const duckdb::CreateTableInfo& info, std::vector<engine::Field>& fields) {
    for (const auto& constraint : info.constraints) {
        if (constraint->type == duckdb::ConstraintType::NOT_NULL) continue;
        if (constraint->type != duckdb::ConstraintType::UNIQUE ||
            !constraint->Cast<duckdb::UniqueConstraint>().IsPrimaryKey())
            refuse_constraint(*constraint);
        for (const auto column :
             constraint->Cast<duckdb::UniqueConstraint>().GetLogicalIndexes(info.columns))
            fields.at(column.index).is_key = true;
    }
    for (const auto& constraint : info.constraints) {
        if (constraint->type != duckdb::ConstraintType::NOT_NULL) continue;
        auto& field = fields.at(constraint->Cast<duckdb::NotNullConstraint>().index.index);
        // DuckDB says it of the key's columns too.
        field.is_required = !field.is_key;
    }
}

/// The settings of a topic whose newest record of each key is a row.
void set_keyed(engine::NewTopic& topic) {
    const auto partitions = topic.settings.emplace("partitions", "1").first;
    if (partitions->second != "1")
        refuse("a table with a PRIMARY KEY has one partition",
               "Leave out partitions, or the PRIMARY KEY: then the table is a log.");
    topic.settings.emplace("model", "table");
    topic.settings.emplace("cleanup.policy", "compact");
    topic.settings.emplace("message.timestamp.type", "LogAppendTime");
    topic.settings.emplace("min.compaction.lag.ms", kHistoryMs);
}

engine::Field field_of(duckdb::ClientContext& context, const duckdb::ColumnDefinition& column) {
    if (column.Generated())
        refuse("column \"" + column.Name() +
               "\" cannot be computed: other clients write to the topic too");
    engine::Field field{.name = column.Name(), .type = column.Type().ToString()};
    if (column.HasDefaultValue()) set_default(context, field, column);
    return field;
}

/// WITH (verification = true, "retention.ms" = 7 * 86400000, 'cleanup.policy' = compact)
std::map<std::string, std::string> settings_of(duckdb::ClientContext& context,
                                               const duckdb::CreateTableInfo& info) {
    std::map<std::string, std::string> settings;
    const auto binder = duckdb::Binder::CreateBinder(context);
    duckdb::ConstantBinder constants(*binder, context, "WITH");
    for (const auto& [name, value] : info.options) {
        if (value->GetExpressionClass() == duckdb::ExpressionClass::COLUMN_REF) {
            const auto& word = value->Cast<duckdb::ColumnRefExpression>();
            settings[name] = duckdb::StringUtil::Join(word.column_names, ".");
            continue;
        }
        auto expression = value->Copy();
        const auto bound = constants.Bind(expression);
        settings[name] = duckdb::ExpressionExecutor::EvaluateScalar(context, *bound).ToString();
    }
    return settings;
}

}  // namespace

void refuse_constraint(const duckdb::Constraint& constraint) {
    refuse(
        "a topic checks no constraints but PRIMARY KEY and NOT NULL: other clients write to it too",
        "Leave out " + constraint.ToString() + ".");
}

LogTable* create_topic(duckdb::ClientContext& context, duckdb::SchemaCatalogEntry& schema,
                       duckdb::CreateTableInfo& info) {
    auto& transaction = LogTransaction::of(context, schema.ParentCatalog());
    const auto existing = transaction.find(info.table);
    if (existing && info.on_conflict == duckdb::OnCreateConflict::IGNORE_ON_CONFLICT)
        return nullptr;
    if (info.on_conflict == duckdb::OnCreateConflict::REPLACE_ON_CONFLICT)
        refuse("CREATE OR REPLACE would delete a topic", "Use DROP TABLE first.");
    // The log has room for names that differ in case only, SQL has not.
    if (existing && existing->name != info.table)
        raise(
            {.sqlstate = "42P07", .message = "relation \"" + existing->name + "\" already exists"});
    engine::NewTopic topic{
        .name = info.table, .fields = {}, .settings = settings_of(context, info)};
    for (const auto& column : info.columns.Logical())
        topic.fields.push_back(field_of(context, column));
    set_constraints(info, topic.fields);
    if (std::ranges::any_of(topic.fields, &engine::Field::is_key)) set_keyed(topic);
    value_or_raise(transaction.log().create(std::move(topic)));

    const auto created = transaction.find(info.table);
    DLOG_ASSERT(created != nullptr, info.table);
    return &transaction.keep(
        LogTable::make(context, schema.ParentCatalog(), schema, created, Columns::kDeclared));
}

void drop_topic(duckdb::ClientContext& context, duckdb::Catalog& catalog, duckdb::DropInfo& info) {
    auto& transaction = LogTransaction::of(context, catalog);
    const auto topic = transaction.find(info.name);
    if (!topic) return;  // DuckDB has judged IF EXISTS.
    value_or_raise(transaction.log().drop(topic));
}

void change_topic(duckdb::ClientContext& context, duckdb::Catalog& catalog,
                  duckdb::AlterInfo& info) {
    auto& transaction = LogTransaction::of(context, catalog);
    const auto topic = transaction.find(info.name);
    if (!topic || info.type != duckdb::AlterType::ALTER_TABLE)
        refuse("this ALTER is not possible for a topic");
    const auto& change = info.Cast<duckdb::AlterTableInfo>();

    auto fields = topic->fields;
    if (change.alter_table_type == duckdb::AlterTableType::ADD_COLUMN) {
        const auto& add = change.Cast<duckdb::AddColumnInfo>();
        if (add.new_column.HasDefaultValue())
            refuse(
                "a column that is added cannot have a default: the rows that are there would "
                "not get it",
                "Leave out DEFAULT.");
        const auto field = field_of(context, add.new_column);
        if (topic->find_field(field.name) != nullptr) {
            if (add.if_column_not_exists) return;
            raise({.sqlstate = "42701", .message = "column \"" + field.name + "\" exists already"});
        }
        fields.push_back(field);
    } else if (change.alter_table_type == duckdb::AlterTableType::REMOVE_COLUMN) {
        const auto& remove = change.Cast<duckdb::RemoveColumnInfo>();
        if (topic->find_field(remove.removed_column) == nullptr) {
            if (remove.if_column_exists) return;
            raise({.sqlstate = "42703",
                   .message = "column \"" + remove.removed_column + "\" does not exist"});
        }
        if (std::ranges::any_of(fields, [&](const engine::Field& field) {
                return field.is_key &&
                       duckdb::StringUtil::CIEquals(field.name, remove.removed_column);
            }))
            refuse("column \"" + remove.removed_column + "\" is part of the PRIMARY KEY");
        std::erase_if(fields, [&](const engine::Field& field) {
            return duckdb::StringUtil::CIEquals(field.name, remove.removed_column);
        });
    } else {
        refuse("a topic's table can only have columns added and dropped",
               "Change its settings with: dlog topic alter TOPIC --config NAME=VALUE");
    }
    value_or_raise(transaction.log().set_fields(topic, std::move(fields)));
    if (change.alter_table_type == duckdb::AlterTableType::REMOVE_COLUMN)
        drop_indexes_of(transaction.log(), topic->name,
                        change.Cast<duckdb::RemoveColumnInfo>().removed_column);
}

}  // namespace dlog::duck
