#include "session/client_functions.h"

#include <utility>
#include <vector>

#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/parser/parsed_data/create_table_function_info.hpp>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "contract/notice_collector.h"
#include "duck/errors.h"
#include "duck/types/notice_receiver.h"
#include "duck/types/session_client.h"
#include "duck/types/time_zones.h"
#include "duck/vectors.h"
#include "pgtypes/setting_facts.h"
#include "pgtypes/types.h"
#include "session/session.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::LogicalType;
using duckdb::Value;

// ---- Functions

std::optional<std::string> setting_of(ClientContext& context, std::string_view name) {
    if (auto* const client = client_of(context)) return client->setting(name);
    if (equal_ignoring_case(name, "TimeZone")) return zone_of(context)->name();
    const pgtypes::SettingInfo* const facts = pgtypes::find_setting(name);
    return facts == nullptr ? std::nullopt : std::optional(std::string(facts->value));
}

void current_setting(duckdb::DataChunk& input, duckdb::ExpressionState& state,
                     duckdb::Vector& result) {
    const Texts names(input.data[0], input.size());
    fill(input, result, [&](std::size_t row) {
        const auto name = names.at(row);
        if (!name) return false;
        const auto value = setting_of(state.GetContext(), *name);
        if (value) set_text(result, row, *value);
        const Value is_optional = input.ColumnCount() > 1 ? input.GetValue(1, row) : Value(false);
        if (value || is_optional.IsNull() || is_optional.GetValue<bool>()) return value.has_value();
        raise(sqlstate::kUndefinedObject,
              "unrecognized configuration parameter \"" + std::string(*name) + '"');
    });
}

/// These settings only show the modes with which the transaction has begun.
bool is_transaction_mode(std::string_view setting) {
    return equal_ignoring_case(setting, "transaction_isolation") ||
           equal_ignoring_case(setting, "transaction_read_only") ||
           equal_ignoring_case(setting, "transaction_deferrable");
}

void set_config(duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::Vector& result) {
    auto* const client = client_of(state.GetContext());
    if (client == nullptr) reject("set_config() requires a PostgreSQL protocol connection");
    const Texts names(input.data[0], input.size());
    const Texts values(input.data[1], input.size());
    const auto set = [&](std::size_t row) {
        const auto name = names.at(row);
        if (!name) raise(sqlstate::kNullValueNotAllowed, "SET requires parameter name");
        const Value scope = input.GetValue(2, row);
        const bool is_local = !scope.IsNull() && scope.GetValue<bool>();
        const auto value = values.at(row);
        if (is_transaction_mode(*name)) {
            if (value && !equal_ignoring_case(*value, client->setting(*name).value_or("")))
                raise(sqlstate::kActiveSqlTransaction,
                      "set_config() cannot change \"" + std::string(*name) + "\" in a query",
                      "Use SET TRANSACTION, or set default_" + std::string(*name) + '.');
        } else if (value) {
            value_or_raise(client->set(*name, *value, is_local));
        } else {
            value_or_raise(client->reset(*name, is_local));
        }
        set_text(result, row, client->setting(*name).value_or(""));
        return true;
    };
    fill(input, result, set, true);
}

void backend_pid(duckdb::DataChunk& /*input*/, duckdb::ExpressionState& state,
                 duckdb::Vector& result) {
    auto* const client = client_of(state.GetContext());
    result.Reference(client == nullptr ? Value(LogicalType::INTEGER) : Value(client->process_id()));
}

// ---- Tables

/// The rows are collected at bind time. The statement is rebound for every execution.
struct ListedRows : duckdb::TableFunctionData {
    std::vector<std::vector<Value>> rows;
    bool SupportStatementCache() const override { return false; }
};

struct Position : duckdb::GlobalTableFunctionState {
    std::size_t next = 0;
};

using Row = std::vector<std::pair<const char*, Value>>;

/// Derives the column names and types from the row of a default-constructed item.
template <class Item>
duckdb::unique_ptr<duckdb::FunctionData> list(const std::vector<Item>& items,
                                              Row (*row_of)(const Item&),
                                              duckdb::vector<LogicalType>& types,
                                              duckdb::vector<std::string>& names) {
    for (const auto& [name, value] : row_of(Item())) {
        names.emplace_back(name);
        types.push_back(value.type());
    }
    auto listed = duckdb::make_uniq<ListedRows>();
    for (const Item& item : items) {
        auto& values = listed->rows.emplace_back();
        for (auto& [name, value] : row_of(item)) values.push_back(std::move(value));
    }
    return listed;
}

void read_listed(ClientContext& /*context*/, duckdb::TableFunctionInput& input,
                 duckdb::DataChunk& output) {
    const auto& rows = input.bind_data->Cast<ListedRows>().rows;
    std::size_t& next = input.global_state->Cast<Position>().next;
    std::size_t count = 0;
    for (; next < rows.size() && count < STANDARD_VECTOR_SIZE; ++next, ++count)
        for (std::size_t i = 0; i < rows[next].size(); ++i)
            output.SetValue(i, count, rows[next][i]);
    output.SetCardinality(count);
}

/// A client may have sent bytes that are not valid UTF-8.
Value client_text_value(const std::string& text) {
    return Value::StringIsValid(text) ? Value(text) : Value(Value::BLOB_RAW(text).ToString());
}

Value text_or_null(const std::string& text) {
    return text.empty() ? Value(LogicalType::VARCHAR) : Value(text);
}

Row setting_row(const contract::Setting& setting) {
    const duckdb::vector<Value> choices(setting.choices.begin(), setting.choices.end());
    return {{"name", setting.name},
            {"setting", client_text_value(setting.value)},
            {"unit", text_or_null(setting.unit)},
            {"category", setting.category},
            {"short_desc", ""},
            {"extra_desc", Value(LogicalType::VARCHAR)},
            {"context", setting.context},
            {"vartype", setting.type},
            {"source", setting.source},
            {"min_val", text_or_null(setting.least)},
            {"max_val", text_or_null(setting.most)},
            {"enumvals", choices.empty() ? Value(LogicalType::LIST(LogicalType::VARCHAR))
                                         : Value::LIST(LogicalType::VARCHAR, choices)},
            {"boot_val", setting.boot_value},
            {"reset_val", client_text_value(setting.reset_value)},
            {"sourcefile", Value(LogicalType::VARCHAR)},
            {"sourceline", Value(LogicalType::INTEGER)},
            {"pending_restart", Value::BOOLEAN(false)}};
}

/// Returns the type's name in the SQL standard, as `regtype` displays it.
std::string standard_name(std::int32_t oid) {
    constexpr std::pair<std::string_view, std::string_view> kNames[] = {
        {"bool", "boolean"},
        {"int2", "smallint"},
        {"int4", "integer"},
        {"int8", "bigint"},
        {"float4", "real"},
        {"float8", "double precision"},
        {"varchar", "character varying"},
        {"time", "time without time zone"},
        {"timestamp", "timestamp without time zone"},
        {"timestamptz", "timestamp with time zone"}};
    const pgtypes::PgType* const type = pgtypes::find_type(oid);
    if (type == nullptr) return std::to_string(oid);
    std::string_view name = type->name;
    for (const auto& [own, standard] : kNames)
        if (own == type->name) name = standard;
    return std::string(name) + (oid == type->oid ? "" : "[]");
}

Row statement_row(const contract::HeldStatement& statement) {
    duckdb::vector<Value> types;
    for (const std::int32_t oid : statement.parameters) types.emplace_back(standard_name(oid));
    return {{"name", client_text_value(statement.name)},
            {"statement", client_text_value(statement.text)},
            {"prepare_time", Value::TIMESTAMPTZ(duckdb::timestamp_tz_t(statement.made_us))},
            {"parameter_types", Value::LIST(LogicalType::VARCHAR, std::move(types))},
            {"from_sql", Value::BOOLEAN(statement.is_from_sql)}};
}

Row cursor_row(const contract::HeldStatement& cursor) {
    return {{"name", client_text_value(cursor.name)},
            {"statement", client_text_value(cursor.text)},
            {"is_holdable", Value::BOOLEAN(cursor.is_holdable)},
            {"is_binary", Value::BOOLEAN(cursor.is_binary)},
            {"is_scrollable", Value::BOOLEAN(cursor.is_scrollable)},
            {"creation_time", Value::TIMESTAMPTZ(duckdb::timestamp_tz_t(cursor.made_us))}};
}

duckdb::unique_ptr<duckdb::FunctionData> bind_settings(ClientContext& context,
                                                       duckdb::TableFunctionBindInput& /*input*/,
                                                       duckdb::vector<LogicalType>& types,
                                                       duckdb::vector<std::string>& names) {
    if (auto* const client = client_of(context))
        return list(client->settings(), setting_row, types, names);
    std::vector<contract::Setting> defaults;
    for (const pgtypes::SettingInfo& setting : pgtypes::all_settings())
        if (!setting.category.empty()) defaults.push_back(setting.row());
    return list(defaults, setting_row, types, names);
}

template <bool kWantsCursors>
duckdb::unique_ptr<duckdb::FunctionData> bind_held(ClientContext& context,
                                                   duckdb::TableFunctionBindInput& /*input*/,
                                                   duckdb::vector<LogicalType>& types,
                                                   duckdb::vector<std::string>& names) {
    auto* const client = client_of(context);
    return list(client ? client->held(kWantsCursors) : std::vector<contract::HeldStatement>(),
                kWantsCursors ? cursor_row : statement_row, types, names);
}

void add_table(ClientContext& context, const char* name, duckdb::table_function_bind_t bind) {
    const auto begin = [](ClientContext&, duckdb::TableFunctionInitInput&)
        -> duckdb::unique_ptr<duckdb::GlobalTableFunctionState> {
        return duckdb::make_uniq<Position>();
    };
    duckdb::CreateTableFunctionInfo info(duckdb::TableFunction(name, {}, read_listed, bind, begin));
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateTableFunction(context, info);
}

void add_client_function(ClientContext& context, duckdb::ScalarFunctionSet functions,
                         duckdb::FunctionStability stability) {
    for (duckdb::ScalarFunction& function : functions.functions) {
        function.SetStability(stability);
        function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
        function.SetFallible();
    }
    duckdb::CreateScalarFunctionInfo info(std::move(functions));
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
}

}  // namespace

void DuckSession::set_client(contract::Client* client) {
    NoticeReceiver::of(context()).client = client;
    if (dynamic_cast<contract::NoticeCollector*>(client) != nullptr) return;
    state().client = client;
    if (client != nullptr) client->set_time_zones(session_zones(context()));
}

void add_client_functions(duckdb::DatabaseInstance& database) {
    using duckdb::ScalarFunction;
    using duckdb::ScalarFunctionSet;
    using enum duckdb::FunctionStability;
    const LogicalType text = LogicalType::VARCHAR;
    duckdb::Connection connection(database);
    auto& context = *connection.context;
    context.RunFunctionInTransaction([&] {
        ScalarFunctionSet reading("current_setting");
        reading.AddFunction(ScalarFunction({text}, text, current_setting));
        reading.AddFunction(ScalarFunction({text, LogicalType::BOOLEAN}, text, current_setting));
        add_client_function(context, std::move(reading), CONSISTENT_WITHIN_QUERY);
        const ScalarFunction setting("set_config", {text, text, LogicalType::BOOLEAN}, text,
                                     set_config);
        add_client_function(context, ScalarFunctionSet(setting), VOLATILE);
        const ScalarFunction process("pg_backend_pid", {}, LogicalType::INTEGER, backend_pid);
        add_client_function(context, ScalarFunctionSet(process), CONSISTENT_WITHIN_QUERY);
        add_table(context, "pg_show_all_settings", bind_settings);
        add_table(context, "pg_prepared_statement", bind_held<false>);
        add_table(context, "pg_cursor", bind_held<true>);
    });
}

}  // namespace dlog::duck
