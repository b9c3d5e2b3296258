#include "pgcatalog/engine/coordination_functions.h"

#include <algorithm>
#include <functional>

#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "pgcatalog/engine/namespaces/session_scope.h"
#include "pgcatalog/engine/node_calls.h"
#include "primitives/generator.h"
#include "primitives/lease.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::LogicalType;
using duckdb::Value;
using primitives::Series;

std::int64_t reserve_values(ClientContext& context, Series series, std::int64_t count,
                            std::int64_t after) {
    if (const auto valid = primitives::check_count(count); !valid)
        raise(primitives::sqlstate_of(valid.error().kind), valid.error().message);
    return value_or_raise(node_of(context).generate(series == Series::kTimestamp,
                                                    static_cast<std::int32_t>(count), after));
}

/// Adds a function without arguments, which makes one request for all rows of a chunk.
void add_generator(ClientContext& context, const char* name, Series series) {
    const auto run = [series](duckdb::DataChunk& input, duckdb::ExpressionState& state,
                              duckdb::Vector& result) {
        const auto count = static_cast<std::int64_t>(input.size());
        if (count == 0) return;
        const std::int64_t first = reserve_values(state.GetContext(), series, count, 0);
        auto* const values = duckdb::FlatVector::GetData<std::int64_t>(result);
        for (std::int64_t i = 0; i < count; ++i) values[i] = primitives::value_at(series, first, i);
    };
    duckdb::ScalarFunction function(name, {}, LogicalType::BIGINT, run);
    function.SetVolatile();
    function.SetFallible();
    duckdb::CreateScalarFunctionInfo info(std::move(function));
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
}

Value first_of_range(Series series, ClientContext& context, NodeArguments arguments) {
    const std::int64_t after = arguments.size() > 1 ? arguments[1].GetValue<std::int64_t>() : 0;
    return Value::BIGINT(
        reserve_values(context, series, arguments[0].GetValue<std::int64_t>(), after));
}

primitives::SnowflakeParts snowflake_parts(NodeArguments arguments) {
    const auto id = arguments[0].GetValue<std::int64_t>();
    if (id < 0) raise(sqlstate::kInvalidParameterValue, "a Snowflake id cannot be negative");
    return primitives::parts_of(id);
}

Value snowflake_time(ClientContext& /*context*/, NodeArguments arguments) {
    return Value::TIMESTAMPTZ(duckdb::timestamp_tz_t(snowflake_parts(arguments).time.ms * 1000));
}

Value snowflake_generator(ClientContext& /*context*/, NodeArguments arguments) {
    return Value::INTEGER(snowflake_parts(arguments).generator);
}

Value call_lease(primitives::Operation operation, ClientContext& context, NodeArguments arguments) {
    // A NULL result means that the lease has another holder, so it must not stand for a NULL
    // argument.
    constexpr std::size_t kValue = 4;
    if (std::ranges::any_of(arguments.first(std::min(arguments.size(), kValue)), &Value::IsNull))
        raise(sqlstate::kNullValueNotAllowed, "only the value of a lease can be NULL");
    const auto text = [&](std::size_t i) { return duckdb::StringValue::Get(arguments[i]); };
    contract::LeaseCall call{.operation = static_cast<std::int8_t>(operation),
                             .table = SessionScope(context).full_name(text(0)),
                             .name = text(1)};
    if (operation == primitives::Operation::kAcquire) {
        call.holder = text(2);
        call.ttl_ms = static_cast<std::int32_t>(
            std::clamp<std::int64_t>(arguments[3].GetValue<std::int64_t>(), INT32_MIN, INT32_MAX));
        if (arguments.size() > kValue && !arguments[kValue].IsNull()) call.value = text(kValue);
    } else {
        call.token = arguments[2].GetValue<std::int64_t>();
    }
    const primitives::LeaseRequest request{operation, call.name, call.holder, call.value,
                                           milliseconds(call.ttl_ms)};
    if (const auto valid = primitives::check_request(request); !valid)
        raise(primitives::sqlstate_of(valid.error().kind), valid.error().message);
    const std::int64_t token = value_or_raise(node_of(context).change_lease(call));
    return token == 0 ? Value(LogicalType::BIGINT) : Value::BIGINT(token);
}

}  // namespace

void add_coordination_functions(ClientContext& context) {
    using enum primitives::Operation;
    const LogicalType text = LogicalType::VARCHAR;
    const LogicalType number = LogicalType::BIGINT;
    add_generator(context, "snowflake_id", Series::kSnowflake);
    add_generator(context, "hybrid_timestamp", Series::kTimestamp);
    add_node_function(context, {"snowflake_range",
                                {{number}},
                                number,
                                std::bind_front(first_of_range, Series::kSnowflake),
                                true});
    add_node_function(context, {"hybrid_timestamp_range",
                                {{number}, {number, number}},
                                number,
                                std::bind_front(first_of_range, Series::kTimestamp),
                                true});
    add_node_function(context,
                      {"snowflake_time", {{number}}, LogicalType::TIMESTAMP_TZ, snowflake_time});
    add_node_function(
        context, {"snowflake_generator", {{number}}, LogicalType::INTEGER, snowflake_generator});
    add_node_function(context, {"lease_acquire",
                                {{text, text, text, number}, {text, text, text, number, text}},
                                number,
                                std::bind_front(call_lease, kAcquire),
                                true,
                                true,
                                true});
    for (const auto& [name, operation] :
         {std::pair("lease_renew", kRenew), std::pair("lease_release", kRelease)}) {
        add_node_function(context, {name,
                                    {{text, text, number}},
                                    number,
                                    std::bind_front(call_lease, operation),
                                    true,
                                    true,
                                    operation == kRelease});
    }
}

}  // namespace dlog::duck
