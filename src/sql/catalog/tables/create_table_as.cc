#include "tables/create_table_as.h"

#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/planner/binder.hpp>
#include <duckdb/planner/expression_binder/constant_binder.hpp>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "schema/kind.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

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

LogTable* create_topic(duckdb::ClientContext& context, duckdb::SchemaCatalogEntry& schema,
                       duckdb::CreateTableInfo& info) {
    auto& transaction = LogTransaction::of(context, schema.ParentCatalog());
    const auto existing = transaction.find(info.table);
    if (existing && info.on_conflict == duckdb::OnCreateConflict::IGNORE_ON_CONFLICT)
        return nullptr;
    if (info.on_conflict == duckdb::OnCreateConflict::REPLACE_ON_CONFLICT)
        reject("CREATE OR REPLACE is not supported: it would delete a topic",
               "Use DROP TABLE first.");
    // Topic names may differ only in case, but SQL table names may not.
    if (existing && existing->name != info.table)
        raise(sqlstate::kDuplicateTable, "relation \"" + existing->name + "\" already exists");
    contract::NewTopic topic{
        .name = info.table, .fields = {}, .settings = settings_of(context, info)};
    value_or_raise(contract::check_no_definition(topic.settings));
    for (const auto& column : info.columns.Logical()) {
        // `char_padding.cc` tags the columns that have a length or a precision.
        const auto tag = info.tags.find(column.Name());
        topic.fields.push_back(
            {.name = column.Name(),
             .type = tag == info.tags.end() ? column.Type().ToString() : tag->second});
    }
    // A table keeps its rows forever, while a topic's default retention is one week.
    topic.settings.emplace("retention.ms", "-1");
    topic.settings.emplace(schema::kKindSetting, schema::kTableKind);
    value_or_raise(transaction.log().create(std::move(topic)));

    const auto created = transaction.find(info.table);
    DLOG_ASSERT(created != nullptr, info.table);
    return &transaction.keep(
        LogTable::make(context, schema.ParentCatalog(), schema, created, Columns::kDeclared));
}

}  // namespace dlog::duck
