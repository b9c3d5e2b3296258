#include "direct/documents/path_function.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

#include <duckdb/common/serializer/deserializer.hpp>
#include <duckdb/common/serializer/serializer.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

using duckdb::FlatVector;
using duckdb::idx_t;
using duckdb::LogicalType;

constexpr const char* kCachedPathName = "dlog_cached_path";
constexpr duckdb::field_id_t kCachedPathField = 100;

struct CachedPathData : duckdb::FunctionData {
    CachedPathData(std::shared_ptr<const CachedPaths> of, std::uint64_t given)
        : columns(std::move(of)), number(given) {}
    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<CachedPathData>(columns, number);
    }
    bool Equals(const duckdb::FunctionData& other) const override {
        return columns == other.Cast<CachedPathData>().columns;
    }

    std::shared_ptr<const CachedPaths> columns;
    std::uint64_t number;  ///< the key in `PlannedPaths`
};

/// DuckDB copies a plan by serializing it, and the copy finds its columns here.
struct PlannedPaths : duckdb::ClientContextState {
    static PlannedPaths& of(duckdb::ClientContext& context) {
        return *context.registered_state->GetOrCreate<PlannedPaths>("dlog_planned_paths");
    }
    std::map<std::uint64_t, std::weak_ptr<const CachedPaths>> by_number;
    std::uint64_t last_number = 0;
};

[[noreturn]] void raise_missing_path() {
    raise(sqlstate::kInternalError, "the path cache has no value for a row");
}

/// Copies the values of consecutive rows in the same segment at once. A scan returns the rows in
/// offset order, so most rows need no search.
void read_cached_path(duckdb::DataChunk& input, duckdb::ExpressionState& state,
                      duckdb::Vector& result) {
    const auto& call = state.expr.Cast<duckdb::BoundFunctionExpression>();
    const auto& columns = call.bind_info->Cast<CachedPathData>().columns->by_partition;
    input.Flatten();
    const auto* const offsets = FlatVector::GetData<std::int64_t>(input.data[0]);
    const auto* const partitions =
        columns.size() > 1 ? FlatVector::GetData<std::int32_t>(input.data[1]) : nullptr;
    const duckdb::ValidityMask& validity = FlatVector::Validity(input.data[0]);
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    duckdb::SelectionVector places(input.size());
    for (idx_t row = 0; row < input.size();) {
        // An outer join has added the row.
        if (!validity.RowIsValid(row)) {
            FlatVector::SetNull(result, row++, true);
            continue;
        }
        const idx_t first = row;
        const std::int32_t partition = partitions == nullptr ? 0 : partitions[row];
        const auto* const segment =
            columns.at(static_cast<std::size_t>(partition))->segment_of(offsets[row]);
        if (segment == nullptr) raise_missing_path();
        const std::vector<std::int64_t>& known = segment->offsets;
        for (auto next = known.begin(); row < input.size(); ++row, ++next) {
            if (!validity.RowIsValid(row) ||
                (partitions != nullptr && partitions[row] != partition))
                break;
            if (next == known.end() || *next != offsets[row]) {
                next = std::ranges::lower_bound(known, offsets[row]);
                if (next == known.end() || *next != offsets[row]) break;
            }
            places.set_index(row, static_cast<idx_t>(next - known.begin()));
        }
        if (row == first) raise_missing_path();
        duckdb::VectorOperations::Copy(segment->values.data[0], result, places, row, first, first);
    }
}

duckdb::unique_ptr<duckdb::FunctionData> reject_cached_path(duckdb::ClientContext& /*context*/,
                                                            duckdb::ScalarFunction& /*function*/,
                                                            BoundArguments& /*arguments*/) {
    raise(sqlstate::kUndefinedFunction,
          std::string("function ") + kCachedPathName + "() does not exist");
}

duckdb::ScalarFunction cached_path_function(const LogicalType& type) {
    duckdb::ScalarFunction function(kCachedPathName, {LogicalType::BIGINT}, type, read_cached_path,
                                    reject_cached_path);
    function.varargs = LogicalType::INTEGER;
    // DuckDB then keeps the order of a filter's conditions, as it does for the JSON operators. An
    // earlier condition may exclude the rows on which a later one fails.
    function.SetFallible();
    function.serialize = [](duckdb::Serializer& to,
                            const duckdb::optional_ptr<duckdb::FunctionData> data,
                            const duckdb::ScalarFunction&) {
        to.WriteProperty(kCachedPathField, "number", data->Cast<CachedPathData>().number);
    };
    function.deserialize =
        [](duckdb::Deserializer& from,
           duckdb::ScalarFunction& copy) -> duckdb::unique_ptr<duckdb::FunctionData> {
        const auto number = from.ReadProperty<std::uint64_t>(kCachedPathField, "number");
        auto columns =
            PlannedPaths::of(from.Get<duckdb::ClientContext&>()).by_number[number].lock();
        if (!columns) raise_missing_path();
        copy.return_type = from.Get<const LogicalType&>();
        return duckdb::make_uniq<CachedPathData>(std::move(columns), number);
    };
    return function;
}

}  // namespace

BoundPtr call_cached_path(duckdb::ClientContext& context,
                          const std::shared_ptr<const CachedPaths>& columns,
                          const LogicalType& type, BoundArguments arguments) {
    PlannedPaths& planned = PlannedPaths::of(context);
    std::erase_if(planned.by_number, [](const auto& entry) { return entry.second.expired(); });
    planned.by_number.emplace(++planned.last_number, columns);
    return duckdb::make_uniq<duckdb::BoundFunctionExpression>(
        type, cached_path_function(type), std::move(arguments),
        duckdb::make_uniq<CachedPathData>(columns, planned.last_number));
}

void add_cached_path_function(duckdb::DatabaseInstance& database) {
    duckdb::CreateScalarFunctionInfo info(cached_path_function(LogicalType::ANY));
    info.internal = true;
    const duckdb::Connection connection(database);
    duckdb::ClientContext& context = *connection.context;
    context.RunFunctionInTransaction(
        [&] { duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info); });
}

}  // namespace dlog::duck
