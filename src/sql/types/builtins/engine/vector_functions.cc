#include "builtins/engine/vector_functions.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <numeric>
#include <utility>
#include <vector>

#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>

#include "base/sqlstate.h"
#include "builtins/engine/builtin_operators.h"
#include "builtins/engine/numeric_aggregates.h"
#include "duck/errors.h"
#include "duck/types/vector_type.h"
#include "duck/vectors.h"

namespace dlog::duck {
namespace {

using duckdb::idx_t;
using duckdb::LogicalType;
using duckdb::ScalarFunction;
using duckdb::Vector;
using Floats = std::span<const float>;

void expect_same_dimensions(std::size_t first, std::size_t second) {
    if (first != second)
        raise(sqlstate::kDataException, "different vector dimensions " + std::to_string(first) +
                                            " and " + std::to_string(second));
}

/// Sums `term(a[i], b[i])` in single precision, as pgvector does. The partial sums are independent,
/// so that the compiler can use SIMD instructions.
template <class Term>
double sum_of_terms(Floats a, Floats b, const Term& term) {
    expect_same_dimensions(a.size(), b.size());
    constexpr std::size_t kLanes = 16;
    std::array<float, kLanes> sums{};
    std::size_t at = 0;
    for (; at + kLanes <= a.size(); at += kLanes)
        for (std::size_t i = 0; i < kLanes; ++i) sums[i] += term(a[at + i], b[at + i]);
    for (; at < a.size(); ++at) sums[0] += term(a[at], b[at]);
    return static_cast<double>(std::accumulate(sums.begin(), sums.end(), 0.0F));
}

double inner_product(Floats a, Floats b) {
    return sum_of_terms(a, b, std::multiplies());
}

double negative_inner_product(Floats a, Floats b) {
    return -inner_product(a, b);
}

double l2_distance(Floats a, Floats b) {
    return std::sqrt(sum_of_terms(a, b, [](float x, float y) { return (x - y) * (x - y); }));
}

double l1_distance(Floats a, Floats b) {
    return sum_of_terms(a, b, [](float x, float y) { return std::abs(x - y); });
}

/// Returns NaN if either vector is zero.
double cosine_distance(Floats a, Floats b) {
    const double cosine =
        inner_product(a, b) / std::sqrt(inner_product(a, a) * inner_product(b, b));
    return std::isnan(cosine) ? std::nan("") : 1 - std::clamp(cosine, -1.0, 1.0);
}

double vector_norm(Floats a) {
    double sum = 0;
    for (const float element : a)
        sum += static_cast<double>(element) * static_cast<double>(element);
    return std::sqrt(sum);
}

std::int32_t vector_dims(Floats a) {
    return static_cast<std::int32_t>(a.size());
}

std::vector<float> l2_normalize(Floats a) {
    std::vector<float> unit(a.size());
    if (const double norm = vector_norm(a); norm > 0)
        for (std::size_t i = 0; i < a.size(); ++i)
            unit[i] = static_cast<float>(static_cast<double>(a[i]) / norm);
    return unit;
}

template <class Operation>
std::vector<float> elementwise(Floats a, Floats b) {
    expect_same_dimensions(a.size(), b.size());
    std::vector<float> result(a.size());
    for (std::size_t i = 0; i < a.size(); ++i) {
        result[i] = Operation()(a[i], b[i]);
        if (std::isinf(result[i])) raise_float_overflow();
        if (std::is_same_v<Operation, std::multiplies<>> && result[i] == 0 && a[i] != 0 &&
            b[i] != 0)
            raise(sqlstate::kNumericValueOutOfRange, "value out of range: underflow");
    }
    return result;
}

std::vector<float> concatenated(Floats a, Floats b) {
    std::vector<float> both(a.begin(), a.end());
    both.insert(both.end(), b.begin(), b.end());
    return both;
}

void set_result_cell(Vector& result, std::size_t row, const std::vector<float>& elements) {
    value_or_raise(store_vector(elements, result, row));
}

template <class Number>
void set_result_cell(Vector& result, std::size_t row, Number number) {
    duckdb::FlatVector::GetData<Number>(result)[row] = number;
}

template <auto kFunction>
void run_on_vector(duckdb::DataChunk& input, duckdb::ExpressionState& /*state*/, Vector& result) {
    const VectorCells cells(input.data[0], input.size());
    fill(input, result, [&](std::size_t row) {
        const auto a = cells.at(row);
        if (a) set_result_cell(result, row, kFunction(*a));
        return a.has_value();
    });
}

template <auto kFunction>
void run_on_vectors(duckdb::DataChunk& input, duckdb::ExpressionState& /*state*/, Vector& result) {
    const VectorCells first(input.data[0], input.size());
    const VectorCells second(input.data[1], input.size());
    fill(input, result, [&](std::size_t row) {
        const auto a = first.at(row);
        const auto b = second.at(row);
        if (a && b) set_result_cell(result, row, kFunction(*a, *b));
        return a && b;
    });
}

/// `subvector(vector, start, count)` counts from 1, and clips the range as `substring` does.
void run_subvector(duckdb::DataChunk& input, duckdb::ExpressionState& /*state*/, Vector& result) {
    const VectorCells cells(input.data[0], input.size());
    fill(input, result, [&](std::size_t row) {
        const auto a = cells.at(row);
        const duckdb::Value start = input.GetValue(1, row);
        const duckdb::Value count = input.GetValue(2, row);
        if (!a || start.IsNull() || count.IsNull()) return false;
        const auto from = start.GetValue<std::int64_t>() - 1;
        const auto first = std::clamp<std::int64_t>(from, 0, std::ssize(*a));
        const auto end = std::clamp(from + count.GetValue<std::int64_t>(), first, std::ssize(*a));
        value_or_raise(store_vector(Floats(a->begin() + first, a->begin() + end), result, row));
        return true;
    });
}

/// A vector keeps its type, so that the planner sees a plain column. Literals and parameters
/// are cast to `vector`.
duckdb::unique_ptr<duckdb::FunctionData> bind_vectors(duckdb::ClientContext& /*context*/,
                                                      ScalarFunction& function,
                                                      BoundArguments& arguments) {
    for (std::size_t i = 0; i < arguments.size(); ++i) {
        const LogicalType& given = arguments[i]->return_type;
        if (function.arguments[i].id() == duckdb::LogicalTypeId::LIST)
            function.arguments[i] = is_vector(given) ? given : vector_type();
    }
    return nullptr;
}

ScalarFunction vector_function(const char* name, duckdb::vector<LogicalType> parameters,
                               const LogicalType& result, duckdb::scalar_function_t run) {
    ScalarFunction function(name, std::move(parameters), result, std::move(run), bind_vectors);
    function.SetFallible();
    return function;
}

/// Adds an overload to the function or operator `name`, which may be one of DuckDB's. It keeps its
/// own name in a bound plan.
void add_vector_overload(duckdb::ClientContext& context, const char* name,
                         const ScalarFunction& overload) {
    duckdb::CreateScalarFunctionInfo info{duckdb::ScalarFunctionSet(name)};
    info.internal = true;
    info.on_conflict = duckdb::OnCreateConflict::IGNORE_ON_CONFLICT;
    duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
    functions_named(context, name).AddFunction(overload);
}

template <auto kDistance>
void add_distance(duckdb::ClientContext& context, const char* name, const char* sign = nullptr) {
    const auto function = vector_function(name, {any_vector_type(), any_vector_type()},
                                          LogicalType::DOUBLE, run_on_vectors<kDistance>);
    add_vector_overload(context, name, function);
    if (sign != nullptr) add_vector_overload(context, sign, function);
}

// ---- Aggregates

struct VectorSum {
    double* sums;  ///< in the aggregate's arena; null until there is a row
    std::size_t dimensions;
    std::uint64_t count;

    template <class Number>
    void add(std::span<const Number> elements, std::uint64_t rows, duckdb::ArenaAllocator& arena) {
        if (sums == nullptr) {
            dimensions = elements.size();
            sums = reinterpret_cast<double*>(arena.AllocateAligned(dimensions * sizeof(double)));
            std::fill_n(sums, dimensions, 0.0);
        }
        expect_same_dimensions(dimensions, elements.size());
        for (std::size_t i = 0; i < dimensions; ++i) sums[i] += static_cast<double>(elements[i]);
        count += rows;
    }
};

template <bool kIsAverage>
struct VectorSumOperation {
    // NOLINTBEGIN(readability-identifier-naming): DuckDB's names
    template <class State>
    static void Initialize(State& state) {
        state = {};
    }
    template <class State, class Operation>
    static void Combine(const State& from, State& to, duckdb::AggregateInputData& data) {
        if (from.count > 0)
            to.add(std::span<const double>(from.sums, from.dimensions), from.count, data.allocator);
    }
    template <class Cell, class State>
    static void Finalize(State& state, Cell& /*cell*/, duckdb::AggregateFinalizeData& data) {
        if (state.count == 0) return data.ReturnNull();
        std::vector<float> elements(state.dimensions);
        for (std::size_t i = 0; i < elements.size(); ++i) {
            elements[i] = static_cast<float>(state.sums[i] /
                                             (kIsAverage ? static_cast<double>(state.count) : 1));
            if (std::isinf(elements[i])) raise_float_overflow();
        }
        set_result_cell(data.result, data.result_idx, elements);
    }
    // NOLINTEND(readability-identifier-naming)
};

void update_vector_sums(Vector* inputs, duckdb::AggregateInputData& data, idx_t /*input_count*/,
                        Vector& states, idx_t count) {
    const VectorCells cells(inputs[0], count);
    duckdb::UnifiedVectorFormat sums;
    states.ToUnifiedFormat(count, sums);
    for (idx_t row = 0; row < count; ++row)
        if (const auto elements = cells.at(row))
            duckdb::UnifiedVectorFormat::GetData<VectorSum*>(sums)[sums.sel->get_index(row)]->add(
                *elements, 1, data.allocator);
}

template <class Operation>
void add_vector_aggregate(duckdb::ClientContext& context, const char* name) {
    using duckdb::AggregateFunction;
    aggregates_named(context, name)
        .emplace_back(name, duckdb::vector<LogicalType>{any_vector_type()}, vector_type(),
                      AggregateFunction::StateSize<VectorSum>,
                      AggregateFunction::StateInitialize<VectorSum, Operation>, update_vector_sums,
                      AggregateFunction::StateCombine<VectorSum, Operation>,
                      AggregateFunction::StateFinalize<VectorSum, duckdb::list_entry_t, Operation>,
                      duckdb::FunctionNullHandling::DEFAULT_NULL_HANDLING);
}

}  // namespace

duckdb::unique_ptr<duckdb::FunctionData> bind_vector_concat(duckdb::ClientContext& context,
                                                            ScalarFunction& function,
                                                            BoundArguments& operands) {
    function = vector_function("vector_concat", {any_vector_type(), any_vector_type()},
                               vector_type(), run_on_vectors<concatenated>);
    return bind_vectors(context, function, operands);
}

void add_vector_functions(duckdb::ClientContext& context) {
    add_vector_type(context);
    add_distance<l2_distance>(context, kL2Distance, "<->");
    add_distance<cosine_distance>(context, kCosineDistance, "<=>");
    add_distance<negative_inner_product>(context, kNegativeInnerProduct);  // `translate` maps <#>.
    add_distance<l1_distance>(context, kL1Distance, "<+>");
    add_distance<inner_product>(context, "inner_product");
    const LogicalType any = any_vector_type();
    const auto add = [&](const char* name, duckdb::vector<LogicalType> parameters,
                         const LogicalType& result, duckdb::scalar_function_t run) {
        add_vector_overload(context, name,
                            vector_function(name, std::move(parameters), result, std::move(run)));
    };
    add("+", {any, any}, vector_type(), run_on_vectors<elementwise<std::plus<>>>);
    add("-", {any, any}, vector_type(), run_on_vectors<elementwise<std::minus<>>>);
    add("*", {any, any}, vector_type(), run_on_vectors<elementwise<std::multiplies<>>>);
    add("vector_concat", {any, any}, vector_type(), run_on_vectors<concatenated>);
    add("vector_dims", {any}, LogicalType::INTEGER, run_on_vector<vector_dims>);
    add("vector_norm", {any}, LogicalType::DOUBLE, run_on_vector<vector_norm>);
    add("l2_normalize", {any}, vector_type(), run_on_vector<l2_normalize>);
    add("subvector", {any, LogicalType::INTEGER, LogicalType::INTEGER}, vector_type(),
        run_subvector);
    add_vector_aggregate<VectorSumOperation<false>>(context, "sum");
    add_vector_aggregate<VectorSumOperation<true>>(context, "avg");
}

}  // namespace dlog::duck
