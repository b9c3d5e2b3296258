#include "session/generated_targets.h"

#include <algorithm>

#include <duckdb/main/client_data.hpp>
#include <duckdb/main/prepared_statement_data.hpp>
#include <duckdb/parser/statement/execute_statement.hpp>

#include "ddl/columns.h"
#include "duck/errors.h"
#include "pgcatalog/engine/session_catalog.h"
#include "schema/sequence.h"
#include "session/row_ids.h"
#include "tables/table.h"
#include "tables/transaction.h"
#include "tables/written_rows.h"

namespace dlog::duck {
namespace {

constexpr const char* kAlwaysTag = "ALWAYS";

/// The key of the tag names the sequence, so that it stays valid if the column is renamed.
std::string identity_tag(const std::string& sequence) {
    return "dlog identity " + sequence;
}

TargetColumns topic_targets(duckdb::ClientContext& context, const contract::Topic& topic) {
    using enum TargetColumn::Kind;
    TargetColumns columns;
    if (topic.constraints.empty() &&
        std::ranges::none_of(topic.fields, &contract::Field::is_generated))
        return columns;
    // DDL that rewrites the rows keeps their identities.
    const bool is_rewrite = checking_of(context) == Checking::kWaived;
    for (const contract::Field& field : topic.fields) {
        columns.push_back({field.name, field.is_generated() ? kGenerated : kPlain});
        if (const auto* const identity = ddl::find_identity(topic.constraints, field.name))
            columns.back().kind =
                identity->is_always && !is_rewrite ? kIdentityAlways : kIdentityByDefault;
    }
    return columns;
}

TargetColumns temporary_targets(const duckdb::TableCatalogEntry& table) {
    using enum TargetColumn::Kind;
    TargetColumns columns;
    for (const duckdb::ColumnDefinition& column : table.GetColumns().Physical()) {
        columns.push_back({column.Name()});
        if (!column.HasDefaultValue()) continue;
        const auto sequence = schema::sequence_in(column.DefaultValue().ToString());
        if (const auto tag = table.tags.find(identity_tag(sequence.value_or("")));
            tag != table.tags.end())
            columns.back().kind = tag->second == kAlwaysTag ? kIdentityAlways : kIdentityByDefault;
    }
    return columns;
}

}  // namespace

TargetColumns target_columns(duckdb::ClientContext& context, const std::string& schema,
                             const std::string& name) {
    TargetColumns columns;
    in_transaction(context, [&] {
        std::string catalog = INVALID_CATALOG;
        std::string own_schema = schema;
        duckdb::Binder::BindSchemaOrCatalog(context, catalog, own_schema);
        const auto entry = duckdb::Catalog::GetEntry(context, catalog, own_schema,
                                                     {duckdb::CatalogType::TABLE_ENTRY, name},
                                                     duckdb::OnEntryNotFound::RETURN_NULL);
        if (const auto* const table = dynamic_cast<const LogTable*>(entry.get()))
            columns = topic_targets(context, *table->topic());
        else if (entry && entry->type == duckdb::CatalogType::TABLE_ENTRY)
            columns = temporary_targets(entry->Cast<duckdb::TableCatalogEntry>());
    });
    return columns;
}

void tag_temporary_identity(duckdb::TableCatalogEntry& table, const std::string& sequence,
                            bool is_always) {
    table.tags[identity_tag(sequence)] = is_always ? kAlwaysTag : "BY DEFAULT";
}

void resolve_overriding(duckdb::ClientContext& context, duckdb::SQLStatement& statement) {
    duckdb::SQLStatement& write = innermost_statement(statement);
    apply_overriding(write, [&] {
        const WriteTarget target = write_target_of(write);
        return target_columns(context, target.schema, target.table);
    });
}

void check_generated_targets(duckdb::ClientContext& context, duckdb::SQLStatement& statement) {
    const duckdb::SQLStatement& write = innermost_statement(statement);
    if (write.type == duckdb::StatementType::EXECUTE_STATEMENT) {
        const auto& prepared = duckdb::ClientData::Get(context).prepared_statements;
        const auto found = prepared.find(write.Cast<duckdb::ExecuteStatement>().name);
        if (found != prepared.end())
            check_generated_targets(context, *found->second->unbound_statement);
        return;
    }
    const WriteTarget target = write_target_of(write);
    if (target.table.empty()) return;
    // Resolving the name takes a transaction. Unless a temporary table may have an identity column,
    // that is done only to confirm a violation, since a temporary table may hide the topic.
    if (SessionState::of(context)->temporary_sequences.empty()) {
        const contract::TopicPtr topic = value_or_raise(log_of(context).find(target.table));
        if (!topic || !find_forbidden_assignment(write, topic_targets(context, *topic))) return;
    }
    if (const auto error =
            find_forbidden_assignment(write, target_columns(context, target.schema, target.table)))
        raise(*error);
}

}  // namespace dlog::duck
