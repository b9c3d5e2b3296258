#include "session/short_inserts.h"

#include <string_view>

#include <duckdb/parser/statement/merge_into_statement.hpp>

#include "base/parse_number.h"
#include "session/row_ids.h"
#include "tables/table.h"

namespace dlog::duck {

bool list_leading_columns(duckdb::ClientContext& context, duckdb::SQLStatement& statement,
                          const duckdb::ErrorData& error) {
    // The message is "table t has 3 columns but 2 values were supplied".
    constexpr std::string_view kBeforeCount = " columns but ";
    const std::string_view message = error.RawMessage();
    const std::size_t at = message.rfind(kBeforeCount);
    duckdb::SQLStatement& write = innermost_statement(statement);
    const WriteTarget target = write_target_of(write);
    if (target.table.empty() || at == message.npos || !message.ends_with(" values were supplied"))
        return false;
    duckdb::vector<std::string> names;
    context.RunFunctionInTransaction([&] {
        const auto& table = duckdb::Catalog::GetEntry<duckdb::TableCatalogEntry>(
            context, INVALID_CATALOG, target.schema, target.table);
        // The columns of a topic without a schema are the fields of its records.
        const auto* const log = dynamic_cast<const LogTable*>(&table);
        if (log == nullptr || !log->topic()->fields.empty())
            names = table.GetColumns().GetColumnNames();
    });
    bool has_listed = false;
    const auto list = [&](duckdb::vector<std::string>& columns, std::size_t count) {
        if (!columns.empty() || count == 0 || count >= names.size()) return;
        columns = names;
        columns.resize(count);
        has_listed = true;
    };
    if (write.type == duckdb::StatementType::INSERT_STATEMENT)
        list(write.Cast<duckdb::InsertStatement>().columns,
             parse_prefix<std::size_t>(message.substr(at + kBeforeCount.size())));
    if (write.type == duckdb::StatementType::MERGE_INTO_STATEMENT)
        for (const auto& [match, actions] : write.Cast<duckdb::MergeIntoStatement>().actions)
            for (const auto& action : actions)
                if (action->action_type == duckdb::MergeActionType::MERGE_INSERT)
                    list(action->insert_columns, action->expressions.size());
    return has_listed;
}

}  // namespace dlog::duck
