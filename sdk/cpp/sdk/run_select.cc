/// Runs typed queries, after checking their structs against the topics' columns.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "dlog/query/select.h"
#include "schema/column_type.h"
#include "sdk/convert.h"
#include "sdk/core.h"

namespace dlog::sdk {

namespace {

struct TopicColumn {
    std::string name;
    std::string type;  ///< the SQL type name
};

/// Returns the field's C++ type name.
std::string cpp_type(const Field& field) {
    const std::string bits = std::to_string(field.bytes * 8) + "_t";
    const std::string type = field.kind == FieldKind::kBool       ? "bool"
                             : field.kind == FieldKind::kSigned   ? "std::int" + bits
                             : field.kind == FieldKind::kUnsigned ? "std::uint" + bits
                             : field.kind == FieldKind::kFloat
                                 ? field.bytes == 4 ? "float" : "double"
                             : field.kind == FieldKind::kDecimal ? "dlog::query::Decimal"
                             : field.kind == FieldKind::kTime    ? "dlog::TimePoint"
                                                                 : "std::string";
    return field.is_list ? "std::vector<" + type + ">" : type;
}

bool fits_integer(const Field& field, const schema::ColumnType& type) {
    const int bits = field.bytes * 8 - (field.kind == FieldKind::kSigned ? 1 : 0);
    const std::uint64_t greatest = ~std::uint64_t{0} >> (64 - bits);
    const std::int64_t least =
        field.kind == FieldKind::kSigned ? -static_cast<std::int64_t>(greatest) - 1 : 0;
    return type.least >= least && type.greatest <= greatest;
}

/// Whether the field can hold every value of the column, perhaps rounded.
bool fits_field(const Field& field, std::string_view column_type) {
    using schema::TypeKind;
    if (field.is_list != column_type.ends_with("[]")) return false;
    if (field.is_list) column_type.remove_suffix(2);
    const std::optional<schema::ColumnType> type = schema::parse_type(column_type);
    if (!type) return false;
    switch (field.kind) {
        case FieldKind::kBool:
            return type->kind == TypeKind::kBoolean;
        case FieldKind::kSigned:
        case FieldKind::kUnsigned:
            return type->kind == TypeKind::kInteger && fits_integer(field, *type);
        case FieldKind::kFloat:
            return (type->kind == TypeKind::kFloat &&
                    (field.bytes == 8 || type->name == "FLOAT")) ||
                   type->kind == TypeKind::kDecimal;
        case FieldKind::kDecimal:
            return type->kind == TypeKind::kDecimal || type->kind == TypeKind::kInteger;
        case FieldKind::kTime:
            return type->kind == TypeKind::kTimestamp;
        case FieldKind::kText:
            return type->kind == TypeKind::kText || type->kind == TypeKind::kUuid ||
                   type->kind == TypeKind::kDate;
    }
    return false;
}

Result<std::vector<TopicColumn>> describe_columns(Client& client, const std::string& what) {
    Result<QueryRows> rows = client.query_sql("DESCRIBE " + what);
    if (!rows) return std::unexpected(std::move(rows).error());
    std::vector<TopicColumn> columns;
    while (rows->next()) {
        columns.push_back({.name = rows->get<std::string>(0), .type = rows->get<std::string>(1)});
    }
    if (!rows->is_complete()) return std::unexpected(rows->error());
    return columns;
}

/// Returns the topic's columns for the struct's fields, or an error that names a missing column.
Result<std::vector<TopicColumn>> find_columns(Client& client, const Select::Topic& topic) {
    const std::string names =
        joined(topic.fields, ", ", [](const Field& field) { return in_quotes(field.name, '"'); });
    const std::string table = in_quotes(topic.name, '"');
    auto found = describe_columns(client, "SELECT " + names + " FROM " + table);
    if (found) return found;
    // DESCRIBE omits hidden columns, so a field that it does not list may still exist.
    const auto shown = describe_columns(client, table);
    if (!shown) return shown;
    const std::string list = joined(
        *shown, ", ", [](const TopicColumn& column) { return column.name + " " + column.type; });
    for (const Field& field : topic.fields) {
        const bool is_shown =
            std::ranges::find(*shown, field.name, &TopicColumn::name) != shown->end();
        if (is_shown ||
            describe_columns(client, "SELECT " + in_quotes(field.name, '"') + " FROM " + table)) {
            continue;
        }
        return std::unexpected(
            error_of(ErrorKind::kBadRequest,
                     "topic " + topic.name + " has no column " + in_quotes(field.name, '"') +
                         ", which the struct declares as " + cpp_type(field) + "; it has " + list));
    }
    return found;
}

Result<void> check_struct(Client& client, const Select::Topic& topic) {
    DLOG_TRY_ASSIGN(const std::vector<TopicColumn> columns, find_columns(client, topic));
    for (std::size_t i = 0; i < std::min(columns.size(), topic.fields.size()); ++i) {
        const Field& field = topic.fields[i];
        if (fits_field(field, columns[i].type)) continue;
        return std::unexpected(error_of(ErrorKind::kBadRequest,
                                        "topic " + topic.name + ": column " +
                                            in_quotes(field.name, '"') + " is " + columns[i].type +
                                            ", but the struct declares it as " + cpp_type(field)));
    }
    return {};
}

/// Returns the key under which the client caches the check of a struct against its topic.
std::string struct_key(const Select::Topic& topic) {
    std::string key = topic.name;
    for (const Field& field : topic.fields) {
        key.append("\n").append(field.name).append(" ").append(cpp_type(field));
    }
    return key;
}

Result<void> check_structs(Client& client, const Select& select) {
    Core& core = ClientAccess::core_of(client);
    for (const Select::Topic& topic : select.topics()) {
        std::string key = struct_key(topic);
        if (core.has_noted(key)) continue;
        DLOG_TRY(check_struct(client, topic));
        core.note(std::move(key));
    }
    return {};
}

}  // namespace

Result<QueryRows> run_select(Client& client, const Select& select,
                             const std::vector<Field>& output) {
    DLOG_TRY(check_structs(client, select));
    return client.query_sql(select.text(output));
}

Result<std::string> explain_select(Client& client, const Select& select,
                                   const std::vector<Field>& output) {
    DLOG_TRY(check_structs(client, select));
    DLOG_TRY_ASSIGN(QueryRows rows, client.query_sql("EXPLAIN " + select.text(output)));
    std::string plan;
    while (rows.next()) plan += rows.get<std::string>(rows.columns().size() - 1);
    if (!rows.is_complete()) return std::unexpected(rows.error());
    return plan;
}

}  // namespace dlog::sdk
