#include "session/generated_targets.h"

#include <algorithm>

#include <duckdb/main/client_data.hpp>
#include <duckdb/main/prepared_statement_data.hpp>
#include <duckdb/parser/statement/execute_statement.hpp>
#include <duckdb/parser/statement/explain_statement.hpp>
#include <duckdb/parser/statement/insert_statement.hpp>

#include "duck/errors.h"
#include "operators/keyed_scan.h"
#include "tables/catalog.h"
#include "tables/transaction.h"
#include "tables/written_rows.h"
#include "translate/generation/assignments.h"

namespace dlog::duck {

namespace {

/// Returns null unless the name refers to a topic.
contract::TopicPtr find_target_topic(duckdb::ClientContext& context, const std::string& schema,
                                     const std::string& name) {
    contract::TopicPtr topic = value_or_raise(log_of(context).find(name));
    // A temporary table may hide the topic.
    context.RunFunctionInTransaction([&] {
        const bool is_log = schema == LogCatalog::kDatabase || schema == LogCatalog::kRecordsSchema;
        if (!find_log_table(context, is_log ? "public" : schema, name)) topic.reset();
    });
    return topic;
}

void check_targets(duckdb::ClientContext& context, const duckdb::SQLStatement& statement,
                   std::string_view text) {
    if (statement.type == duckdb::StatementType::EXPLAIN_STATEMENT)
        return check_targets(context, *statement.Cast<duckdb::ExplainStatement>().stmt, text);
    if (statement.type == duckdb::StatementType::EXECUTE_STATEMENT) {
        const auto& prepared = duckdb::ClientData::Get(context).prepared_statements;
        const auto found = prepared.find(statement.Cast<duckdb::ExecuteStatement>().name);
        if (found != prepared.end())
            check_generated_targets(context, *found->second->unbound_statement);
        return;
    }
    // Resolving the name takes a transaction, so that is done only to confirm a violation.
    try {
        check_generated_assignments(statement, text, [&](const auto& /*schema*/, const auto& name) {
            return value_or_raise(log_of(context).find(name));
        });
    } catch (const std::exception&) {
        check_generated_assignments(statement, text, [&](const auto& schema, const auto& name) {
            return find_target_topic(context, schema, name);
        });
    }
}

}  // namespace

contract::TopicPtr find_generating_table(duckdb::ClientContext& context, const std::string& schema,
                                         const std::string& name) {
    const contract::TopicPtr topic = value_or_raise(log_of(context).find(name));
    if (!topic || std::ranges::none_of(topic->fields, &contract::Field::is_generated))
        return nullptr;
    return find_target_topic(context, schema, name);
}

void check_generated_targets(duckdb::ClientContext& context,
                             const duckdb::SQLStatement& statement) {
    // DDL that rewrites the rows keeps their identities.
    const bool is_rewrite = checking_of(context) == Checking::kWaived;
    check_targets(context, statement, is_rewrite ? std::string_view() : statement.query);
}

void check_unbound_targets(duckdb::ClientContext& context, const duckdb::SQLStatement& statement) {
    // Only the binder knows whether the query's columns reach an identity column.
    const duckdb::SQLStatement& write = statement.type == duckdb::StatementType::EXPLAIN_STATEMENT
                                            ? *statement.Cast<duckdb::ExplainStatement>().stmt
                                            : statement;
    if (write.type == duckdb::StatementType::INSERT_STATEMENT) {
        const auto& insert = write.Cast<duckdb::InsertStatement>();
        if (insert.columns.empty() && !insert.default_values && !insert.GetValuesList())
            return check_targets(context, statement, {});
    }
    check_generated_targets(context, statement);
}

}  // namespace dlog::duck
