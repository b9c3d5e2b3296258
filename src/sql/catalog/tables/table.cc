#include "tables/table.h"

#include <algorithm>
#include <array>
#include <optional>
#include <set>

#include <duckdb/parser/constraints/not_null_constraint.hpp>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "tables/keyed_table.h"
#include "tables/table_expressions.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;

struct Fixed {
    Source source;
    const char* name;
    /// The alias without the underscore, or null if there is none.
    const char* plain_name;
    LogicalType type;
};

const std::vector<Fixed>& fixed_columns() {
    static const std::vector<Fixed> columns = {
        {Source::kPartition, "_partition", "partition", LogicalType::INTEGER},
        {Source::kOffset, "_offset", "offset", LogicalType::BIGINT},
        {Source::kTimestamp, "_timestamp", "timestamp", LogicalType::TIMESTAMP_TZ},
        {Source::kKey, "_key", "key", LogicalType::VARCHAR},
        {Source::kValue, "_value", "value", LogicalType::VARCHAR},
        {Source::kHeaders, "_headers", "headers",
         LogicalType::MAP(LogicalType::VARCHAR, LogicalType::VARCHAR)},
        {Source::kError, "_error", nullptr, LogicalType::VARCHAR},
    };
    return columns;
}

/// The first DuckDB column ids of the virtual columns and of their aliases.
constexpr duckdb::column_t kFirstHidden = (duckdb::column_t{1} << 63) + 1000;
constexpr duckdb::column_t kFirstPlain = kFirstHidden + 100;
/// The URL of the file from which a row of an external table comes.
constexpr duckdb::column_t kFileColumn = kFirstPlain + 100;

std::optional<LogicalType> find_declared_type(duckdb::ClientContext& context,
                                              const contract::Field& field) {
    const std::string type = ddl::engine_type(field.type);
    const auto known = duckdb::DefaultTypeGenerator::GetDefaultType(type);
    using enum duckdb::LogicalTypeId;
    // These types need parameters, and DuckDB raises an internal error if they are missing.
    constexpr std::array kIncomplete{INVALID, DECIMAL, ENUM,  LIST,   ARRAY,
                                     MAP,     STRUCT,  UNION, VARIANT};
    if (std::ranges::find(kIncomplete, known) == kIncomplete.end()) return known;
    try {
        return duckdb::TransformStringToLogicalType(type, context);
    } catch (const std::exception&) {
        return std::nullopt;
    }
}

}  // namespace

LogicalType type_of(duckdb::ClientContext& context, const contract::Field& field) {
    return find_declared_type(context, field).value_or(LogicalType::VARCHAR);
}

void check_column_types(duckdb::ClientContext& context, const contract::Topic& topic) {
    for (const contract::Field& field : topic.fields)
        if (!find_declared_type(context, field))
            raise(sqlstate::kUndefinedObject,
                  "type \"" + field.type + "\" of column \"" + field.name + "\" of \"" +
                      topic.name + "\" does not exist",
                  "Correct it with dlog topic alter --config schema=...");
}

std::unique_ptr<LogTable> LogTable::make(duckdb::ClientContext& context, duckdb::Catalog& catalog,
                                         duckdb::SchemaCatalogEntry& schema,
                                         contract::TopicPtr topic, Columns columns) {
    duckdb::CreateTableInfo info(schema, topic->name);
    std::vector<Source> sources;
    std::set<std::string> taken;
    const auto add = [&](const std::string& name, const LogicalType& type, Source source) {
        if (name.empty() || !taken.insert(duckdb::StringUtil::Lower(name)).second) return false;
        info.columns.AddColumn(duckdb::ColumnDefinition(name, type));
        sources.push_back(source);
        return true;
    };
    if (columns == Columns::kAll || topic->fields.empty())
        for (const Fixed& fixed : fixed_columns())
            if (fixed.plain_name != nullptr)
                add(columns == Columns::kAll ? fixed.name : fixed.plain_name, fixed.type,
                    fixed.source);
    for (std::size_t i = 0; i < topic->fields.size(); ++i) {
        const contract::Field& field = topic->fields[i];
        // The key of a sequence's only row is no column in PostgreSQL.
        if (topic->sequence && field.is_key) continue;
        if (!add(field.name, type_of(context, field), source_of_field(i))) continue;
        const duckdb::LogicalIndex column(sources.size() - 1);
        info.columns.GetColumnMutable(column).SetDefaultValue(default_of(context, field));
        if (field.is_required)
            info.constraints.push_back(duckdb::make_uniq<duckdb::NotNullConstraint>(column));
    }

    const bool is_keyed = columns == Columns::kDeclared && topic->is_keyed() && !topic->external;
    auto table = is_keyed ? make_keyed_table(catalog, schema, info, topic, std::move(sources))
                          : std::make_unique<LogTable>(catalog, schema, info, std::move(topic),
                                                       std::move(sources));
    const auto session = SessionState::of(context);
    table->has_plain_names_ = session && session->has_plain_names;
    return table;
}

LogTable::LogTable(duckdb::Catalog& catalog, duckdb::SchemaCatalogEntry& schema,
                   duckdb::CreateTableInfo& info, contract::TopicPtr topic,
                   std::vector<Source> sources)
    : TableCatalogEntry(catalog, schema, info),
      topic_(std::move(topic)),
      sources_(std::move(sources)) {
    DLOG_ASSERT(sources_.size() == GetColumns().LogicalColumnCount(), sources_.size());
}

Source LogTable::source(duckdb::column_t column) const {
    if (column < sources_.size()) return sources_[column];
    if (column >= kFirstPlain && column < kFirstPlain + fixed_columns().size())
        return static_cast<Source>(column - kFirstPlain);
    if (column >= kFirstHidden && column < kFirstPlain)
        return static_cast<Source>(column - kFirstHidden);
    return Source::kRow;
}

duckdb::column_t hidden_column(Source source) {
    return kFirstHidden + static_cast<duckdb::column_t>(source);
}

duckdb::virtual_column_map_t LogTable::GetVirtualColumns() const {
    duckdb::virtual_column_map_t columns;
    // Without "rowid", UPDATE and DELETE hit a DuckDB internal error before they can be rejected.
    columns.emplace(duckdb::COLUMN_IDENTIFIER_ROW_ID,
                    duckdb::TableColumn("rowid", LogicalType::ROW_TYPE));
    columns.emplace(duckdb::COLUMN_IDENTIFIER_EMPTY, duckdb::TableColumn("", LogicalType::BOOLEAN));
    if (topic_->external) {
        columns.emplace(kFileColumn, duckdb::TableColumn("_file", LogicalType::VARCHAR));
        return columns;
    }
    for (const Fixed& fixed : fixed_columns()) {
        const auto number = static_cast<duckdb::column_t>(fixed.source);
        // In `dlog_records`, the stored key is an ordinary column.
        const bool is_key =
            fixed.source == Source::kKey && !std::ranges::contains(sources_, Source::kKey);
        const std::string name = is_key ? topic_->key_column() : fixed.name;
        columns.emplace(kFirstHidden + number, duckdb::TableColumn(name, fixed.type));
        if (has_plain_names_ && fixed.plain_name != nullptr && name == fixed.name)
            columns.emplace(kFirstPlain + number,
                            duckdb::TableColumn(fixed.plain_name, fixed.type));
    }
    return columns;
}

}  // namespace dlog::duck
