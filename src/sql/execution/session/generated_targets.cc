#include "session/generated_targets.h"

#include <algorithm>

#include <duckdb/main/client_data.hpp>
#include <duckdb/main/prepared_statement_data.hpp>
#include <duckdb/parser/statement/execute_statement.hpp>
#include <duckdb/parser/statement/explain_statement.hpp>

#include "duck/errors.h"
#include "operators/keyed_scan.h"
#include "tables/catalog.h"
#include "tables/transaction.h"
#include "translate/generation/assignments.h"

namespace dlog::duck {

contract::TopicPtr find_generating_table(duckdb::ClientContext& context, const std::string& schema,
                                         const std::string& name) {
    contract::TopicPtr topic = value_or_raise(log_of(context).find(name));
    if (!topic || std::ranges::none_of(topic->fields, &contract::Field::is_generated))
        return nullptr;
    // A temporary table may hide the topic.
    context.RunFunctionInTransaction([&] {
        const bool is_log = schema == LogCatalog::kDatabase || schema == LogCatalog::kRecordsSchema;
        if (!find_log_table(context, is_log ? "public" : schema, name)) topic.reset();
    });
    return topic;
}

void check_generated_targets(duckdb::ClientContext& context,
                             const duckdb::SQLStatement& statement) {
    if (statement.type == duckdb::StatementType::EXPLAIN_STATEMENT)
        return check_generated_targets(context, *statement.Cast<duckdb::ExplainStatement>().stmt);
    if (statement.type == duckdb::StatementType::EXECUTE_STATEMENT) {
        const auto& prepared = duckdb::ClientData::Get(context).prepared_statements;
        const auto found = prepared.find(statement.Cast<duckdb::ExecuteStatement>().name);
        if (found != prepared.end())
            check_generated_targets(context, *found->second->unbound_statement);
        return;
    }
    // Resolving the name takes a transaction, so that is done only to confirm a violation.
    try {
        check_generated_assignments(statement, [&](const auto& /*schema*/, const auto& name) {
            return value_or_raise(log_of(context).find(name));
        });
    } catch (const std::exception&) {
        check_generated_assignments(statement, [&](const auto& schema, const auto& name) {
            return find_generating_table(context, schema, name);
        });
    }
}

}  // namespace dlog::duck
