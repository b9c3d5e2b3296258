#include "session/row_ids.h"

#include <utility>
#include <vector>

#include <duckdb/parser/expression/comparison_expression.hpp>
#include <duckdb/parser/statement/delete_statement.hpp>
#include <duckdb/parser/statement/merge_into_statement.hpp>
#include <duckdb/parser/statement/update_statement.hpp>
#include <duckdb/parser/tableref/basetableref.hpp>

#include "base/sqlstate.h"
#include "ddl/syntax.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "operators/keyed_scan.h"
#include "session/session.h"
#include "tables/catalog.h"
#include "tables/written_rows.h"

namespace dlog::duck {
namespace {

std::string row_ids_statement(const std::string& table) {
    return "ALTER TABLE public." + ddl::quoted(table) + " SET WITH ROWID";
}

/// Recognizes `true` and `1 = 1`, which query builders write for "all rows".
bool is_literally_true(const duckdb::ParsedExpression& condition) {
    if (condition.GetExpressionType() != duckdb::ExpressionType::COMPARE_EQUAL)
        return condition.Equals(*expression_of("true"));
    const auto& equal = condition.Cast<duckdb::ComparisonExpression>();
    return is_constant(*equal.left) && equal.left->Equals(*equal.right);
}

bool deletes_all_rows(const duckdb::SQLStatement& statement) {
    if (statement.type != duckdb::StatementType::DELETE_STATEMENT) return false;
    const auto& remove = statement.Cast<duckdb::DeleteStatement>();
    return remove.returning_list.empty() && remove.using_clauses.empty() &&
           (!remove.condition || is_literally_true(*remove.condition));
}

}  // namespace

WriteTarget write_target_of(const duckdb::SQLStatement& statement) {
    const auto named = [](const duckdb::TableRef& ref) -> WriteTarget {
        if (ref.type != duckdb::TableReferenceType::BASE_TABLE) return {};
        const auto& table = ref.Cast<duckdb::BaseTableRef>();
        return {table.schema_name, table.table_name};
    };
    switch (statement.type) {
        case duckdb::StatementType::INSERT_STATEMENT: {
            const auto& insert = statement.Cast<duckdb::InsertStatement>();
            return {insert.schema, insert.table};
        }
        case duckdb::StatementType::UPDATE_STATEMENT:
            return named(*statement.Cast<duckdb::UpdateStatement>().table);
        case duckdb::StatementType::DELETE_STATEMENT:
            return named(*statement.Cast<duckdb::DeleteStatement>().table);
        case duckdb::StatementType::MERGE_INTO_STATEMENT:
            return named(*statement.Cast<duckdb::MergeIntoStatement>().target);
        default:
            return {};
    }
}

std::optional<std::string> target_needing_row_ids(duckdb::ClientContext& context,
                                                  const duckdb::SQLStatement& statement,
                                                  bool may_truncate) {
    if (statement.type == duckdb::StatementType::INSERT_STATEMENT &&
        !statement.Cast<duckdb::InsertStatement>().on_conflict_info)
        return std::nullopt;
    const WriteTarget target = write_target_of(statement);
    if (target.table.empty()) return std::nullopt;
    const contract::TopicPtr topic = value_or_raise(log_of(context).find(target.table));
    if (!topic || topic->is_keyed() || !topic->allows_row_ids) return std::nullopt;
    if (may_truncate && deletes_all_rows(statement) && !is_referenced(context, *topic))
        return std::nullopt;
    // A temporary table may hide the topic.
    bool is_topic = target.schema == LogCatalog::kDatabase;
    context.RunFunctionInTransaction(
        [&] { is_topic = is_topic || find_log_table(context, target.schema, target.table); });
    return is_topic ? std::optional(topic->name) : std::nullopt;
}

void expect_no_record_fields(const contract::Topic& table, std::string_view sql,
                             bool has_plain_names) {
    for (const char* const field : {"_offset", "_partition", "_timestamp", "_key"}) {
        const auto is_read = [&](const char* name) {
            return ddl::mentions(sql, name) && table.find_field(name) == nullptr;
        };
        if (is_read(field) || (has_plain_names && is_read(field + 1)))
            reject("cannot use " + std::string(field) + " in the first statement that changes " +
                       "rows of \"" + table.name + "\", which has no PRIMARY KEY",
                   "That statement writes all rows again, with new offsets, timestamps and keys. "
                   "Select the rows by their columns.");
    }
}

void give_row_ids(DuckSession& session, const std::string& table) {
    duckdb::ClientContext& context = session.context();
    // The rewrite would discard the rows that await their constraint checks.
    std::vector<WrittenRows> unchecked;
    while (auto rows = take_written(context)) unchecked.push_back(*std::move(rows));
    const std::string sql = row_ids_statement(table);
    auto done = value_or_raise(session.prepare_resolved(sql))->run({});
    if (!done && done.error().sqlstate == sqlstate::kInsufficientPrivilege)
        done.error().hint =
            "The table has no PRIMARY KEY, so its owner must first run " + sql + '.';
    value_or_raise(std::move(done));
    for (WrittenRows& rows : unchecked) add_written(context, std::move(rows));
}

}  // namespace dlog::duck
