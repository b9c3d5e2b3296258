#include "session/short_inserts.h"

#include <string_view>

#include <duckdb/parser/statement/explain_statement.hpp>

#include "base/parse_number.h"
#include "tables/table.h"

namespace dlog::duck {

bool list_leading_columns(duckdb::ClientContext& context, duckdb::SQLStatement& statement,
                          const duckdb::ErrorData& error) {
    if (statement.type == duckdb::StatementType::EXPLAIN_STATEMENT)
        return list_leading_columns(context, *statement.Cast<duckdb::ExplainStatement>().stmt,
                                    error);
    if (statement.type != duckdb::StatementType::INSERT_STATEMENT) return false;
    auto& insert = statement.Cast<duckdb::InsertStatement>();
    // The message is "table t has 3 columns but 2 values were supplied".
    constexpr std::string_view kBeforeCount = " columns but ";
    const std::string_view message = error.RawMessage();
    const std::size_t at = message.rfind(kBeforeCount);
    if (!insert.columns.empty() || at == message.npos ||
        !message.ends_with(" values were supplied"))
        return false;
    const auto count = parse_prefix<std::size_t>(message.substr(at + kBeforeCount.size()));
    context.RunFunctionInTransaction([&] {
        const auto& table = duckdb::Catalog::GetEntry<duckdb::TableCatalogEntry>(
            context, insert.catalog, insert.schema, insert.table);
        // The columns of a topic without a schema are the fields of its records.
        const auto* const log = dynamic_cast<const LogTable*>(&table);
        if (log != nullptr && log->topic()->fields.empty()) return;
        auto names = table.GetColumns().GetColumnNames();
        if (count >= names.size()) return;
        names.resize(count);
        insert.columns = std::move(names);
    });
    return !insert.columns.empty();
}

}  // namespace dlog::duck
