#include "session/row_ids.h"

#include <functional>
#include <utility>
#include <vector>

#include <duckdb/parser/expression/comparison_expression.hpp>
#include <duckdb/parser/statement/delete_statement.hpp>
#include <duckdb/parser/statement/explain_statement.hpp>
#include <duckdb/parser/statement/merge_into_statement.hpp>
#include <duckdb/parser/statement/prepare_statement.hpp>
#include <duckdb/parser/statement/update_statement.hpp>
#include <duckdb/parser/tableref/basetableref.hpp>

#include "base/row_id.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "contract/staged_topics.h"
#include "ddl/errors.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "operators/keyed_scan.h"
#include "session/session.h"
#include "tables/catalog.h"
#include "tables/transaction.h"
#include "tables/written_rows.h"

namespace dlog::duck {
namespace {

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

/// Whether a stored record has a key that matches.
bool has_matching_key(LogTransaction& transaction, const contract::TopicPtr& table,
                      const std::function<bool(std::string_view)>& matches) {
    if (contract::StagedTopic::is_new(*table)) return false;
    const std::vector<contract::OffsetRange> ranges = transaction.snapshot(table);
    for (std::size_t i = 0; i < ranges.size(); ++i) {
        const auto cursor = transaction.log().read({.topic = table,
                                                    .partition = static_cast<std::int32_t>(i),
                                                    .range = ranges[i],
                                                    .keeps_keys = true});
        while (const contract::RecordsPtr records = value_or_raise(cursor->next()))
            for (const contract::Record& record : records->all())
                if (record.key.data() != nullptr && matches(record.key)) return true;
    }
    return false;
}

}  // namespace

duckdb::SQLStatement& innermost_statement(duckdb::SQLStatement& statement) {
    if (statement.type == duckdb::StatementType::EXPLAIN_STATEMENT)
        return innermost_statement(*statement.Cast<duckdb::ExplainStatement>().stmt);
    if (statement.type == duckdb::StatementType::PREPARE_STATEMENT)
        return innermost_statement(*statement.Cast<duckdb::PrepareStatement>().statement);
    return statement;
}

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
    if (!topic || topic->is_keyed() || topic->is_stream()) return std::nullopt;
    if (may_truncate && deletes_all_rows(statement) && !is_referenced(context, *topic))
        return std::nullopt;
    // A temporary table may hide the topic.
    bool is_topic = target.schema == LogCatalog::kDatabase;
    context.RunFunctionInTransaction(
        [&] { is_topic = is_topic || find_log_table(context, target.schema, target.table); });
    return is_topic ? std::optional(topic->name) : std::nullopt;
}

void expect_no_record_key(const contract::Topic& table, std::string_view sql,
                          bool has_plain_names) {
    const auto is_read = [&](const char* name) {
        return mentions(sql, name) && table.find_field(name) == nullptr;
    };
    if (is_read("_key") || (has_plain_names && is_read("key")))
        reject("cannot use _key in a statement that changes rows of \"" + table.name +
                   "\", which has no PRIMARY KEY",
               "Select the rows by their columns, or by _partition and _offset.");
}

void give_row_ids(DuckSession& session, const std::string& table) {
    duckdb::ClientContext& context = session.context();
    context.RunFunctionInTransaction([&] {
        LogTransaction& transaction = LogTransaction::of(context);
        const contract::TopicPtr topic = transaction.locks().lock_definition(transaction, table);
        if (!topic || topic->is_keyed() || topic->is_stream()) return;
        expect_no_row_ids(transaction, topic);
        transaction.give_row_ids(topic, true);
    });
}

void expect_no_row_ids(LogTransaction& transaction, const contract::TopicPtr& table) {
    if (has_matching_key(transaction, table, is_row_id))
        reject("cannot change rows of \"" + table->name +
                   "\": it was a stream, and has keys that start with " + std::string(kRowIdPrefix),
               "Copy its rows with CREATE TABLE ... AS.");
}

bool has_producer_keys(LogTransaction& transaction, const contract::TopicPtr& table) {
    return has_matching_key(transaction, table, std::not_fn(is_row_id));
}

}  // namespace dlog::duck
