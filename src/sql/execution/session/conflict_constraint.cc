#include "session/conflict_constraint.h"

#include <duckdb/parser/statement/insert_statement.hpp>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "ddl/table.h"
#include "duck/errors.h"
#include "operators/keyed_scan.h"
#include "session/row_ids.h"
#include "statements/parser/placeholders.h"
#include "tables/table.h"

namespace dlog::duck {
namespace {

std::vector<std::string> arbiter_columns(ddl::Table table, const std::string& name) {
    if (auto key = table.key_columns(); !key.empty() && equal_ignoring_case(table.key_name(), name))
        return key;
    const schema::Constraint* const constraint = table.find_constraint(name);
    if (constraint == nullptr || constraint->kind == schema::ConstraintKind::kIndex)
        raise(sqlstate::kUndefinedObject, "constraint " + ddl::quoted(name) + " for table " +
                                              ddl::quoted(table.name) + " does not exist");
    if (!constraint->is_unique)
        raise(sqlstate::kWrongObjectType,
              "constraint in ON CONFLICT clause has no associated index");
    return constraint->columns;
}

}  // namespace

void resolve_conflict_constraint(duckdb::ClientContext& context, duckdb::SQLStatement& statement) {
    duckdb::SQLStatement& write = innermost_statement(statement);
    if (write.type != duckdb::StatementType::INSERT_STATEMENT) return;
    auto& insert = write.Cast<duckdb::InsertStatement>();
    if (!insert.on_conflict_info) return;
    auto& columns = insert.on_conflict_info->indexed_columns;
    if (columns.size() != 2 || columns[1] != parser::kConstraintPlaceholder) return;
    contract::TopicPtr topic;
    context.RunFunctionInTransaction([&] {
        if (const LogTable* const table = find_log_table(context, insert.schema, insert.table))
            topic = table->topic();
    });
    if (!topic)
        reject("ON CONFLICT ON CONSTRAINT needs an existing table that is not temporary",
               "List the constraint's columns: ON CONFLICT (a, b).");
    const auto found = arbiter_columns(ddl::table_of(topic), columns[0]);
    columns.assign(found.begin(), found.end());
}

}  // namespace dlog::duck
