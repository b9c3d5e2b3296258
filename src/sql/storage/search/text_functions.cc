#include "search/text_functions.h"

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include <duckdb/common/serializer/deserializer.hpp>
#include <duckdb/common/serializer/serializer.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/memory_limit.h"
#include "duck/plan_expressions.h"
#include "duck/vectors.h"

namespace dlog::duck {
namespace {

constexpr std::string_view kMatchesName = "matches";
constexpr std::string_view kBm25Name = "bm25";
/// This bounds the result of `highlight`, in which every second byte may be a match.
constexpr std::size_t kMarkerBytesMax = 64;

struct Bm25Statistics : duckdb::FunctionData {
    explicit Bm25Statistics(fulltext::Statistics given) : statistics(std::move(given)) {}

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<Bm25Statistics>(statistics);
    }
    bool Equals(const duckdb::FunctionData& other) const override {
        return statistics == other.Cast<Bm25Statistics>().statistics;
    }

    fulltext::Statistics statistics;
};

/// DuckDB copies a plan by serializing it. An empty list stands for no statistics.
void serialize_bm25(duckdb::Serializer& out, const duckdb::optional_ptr<duckdb::FunctionData> data,
                    const duckdb::ScalarFunction& /*function*/) {
    duckdb::vector<std::uint64_t> numbers;
    if (data) {
        const auto& [documents, words, frequencies] = data->Cast<Bm25Statistics>().statistics;
        numbers = {documents, words};
        numbers.insert(numbers.end(), frequencies.begin(), frequencies.end());
    }
    out.WriteProperty(100, "statistics", numbers);
}

duckdb::unique_ptr<duckdb::FunctionData> deserialize_bm25(duckdb::Deserializer& in,
                                                          duckdb::ScalarFunction& /*function*/) {
    const auto numbers = in.ReadProperty<duckdb::vector<std::uint64_t>>(100, "statistics");
    if (numbers.size() < 2) return nullptr;
    return duckdb::make_uniq<Bm25Statistics>(
        fulltext::Statistics{numbers[0], numbers[1], {numbers.begin() + 2, numbers.end()}});
}

/// A thread's most recent query. Most statements use one query for all rows.
class LastTextQuery : public duckdb::FunctionLocalState {
  public:
    const fulltext::Query& get(std::string_view text, std::string_view analyzer) {
        if (!query_ || text != text_ || analyzer != analyzer_) {
            query_ = value_or_raise(fulltext::Query::parse(text, analyzer));
            text_ = text;
            analyzer_ = analyzer;
        }
        return *query_;
    }

  private:
    std::optional<fulltext::Query> query_;
    std::string text_;
    std::string analyzer_;
};

duckdb::unique_ptr<duckdb::FunctionLocalState> make_last_text_query(
    duckdb::ExpressionState& /*state*/, const duckdb::BoundFunctionExpression& /*expression*/,
    duckdb::FunctionData* /*data*/) {
    return duckdb::make_uniq<LastTextQuery>();
}

TextCall parse_text_arguments(duckdb::ClientContext& context, const BoundArguments& arguments) {
    const auto constant = [&](std::size_t index) -> std::optional<std::string> {
        if (index >= arguments.size()) return std::string(fulltext::kDefaultAnalyzer);
        const duckdb::Expression& argument = *arguments[index];
        if (argument.HasParameter() || !argument.IsFoldable()) return std::nullopt;
        const auto value = duckdb::ExpressionExecutor::EvaluateScalar(context, argument);
        return value.IsNull() ? std::nullopt : std::optional(value.ToString());
    };
    const auto query = constant(1);
    const auto analyzer = constant(2);
    value_or_raise(
        fulltext::check_analyzer(analyzer.value_or(std::string(fulltext::kDefaultAnalyzer))));
    if (!query || !analyzer) return {};
    return {.query = std::make_shared<const fulltext::Query>(
                value_or_raise(fulltext::Query::parse(*query, *analyzer))),
            .query_text = *query,
            .analyzer = *analyzer};
}

/// Reports a missing component or an invalid constant at bind time, even if there are no rows.
duckdb::unique_ptr<duckdb::FunctionData> check_text_call(duckdb::ClientContext& context,
                                                         duckdb::ScalarFunction& /*function*/,
                                                         BoundArguments& arguments) {
    (void)parse_text_arguments(context, arguments);
    return nullptr;
}

/// Calls `use(row, query, arguments)` for each row without a NULL argument. Omitted arguments have
/// their defaults.
template <class Use>
void for_each_searched_text(duckdb::DataChunk& input, duckdb::ExpressionState& state,
                            duckdb::Vector& result, const Use& use) {
    auto& last = duckdb::ExecuteFunctionState::GetFunctionState(state)->Cast<LastTextQuery>();
    const fulltext::Cancellation cancellation(state.GetContext().interrupted);
    std::vector<Texts> columns;
    columns.reserve(input.data.size());
    for (duckdb::Vector& column : input.data) columns.emplace_back(column, input.size());
    std::string_view arguments[] = {"", "", fulltext::kDefaultAnalyzer, "<b>", "</b>"};
    fill(input, result, [&](std::size_t row) {
        for (std::size_t i = 0; i < columns.size(); ++i) {
            const auto argument = columns[i].at(row);
            if (!argument) return false;
            arguments[i] = *argument;
        }
        use(row, last.get(arguments[1], arguments[2]), arguments);
        return true;
    });
}

void run_matches(duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::Vector& result) {
    for_each_searched_text(input, state, result,
                           [&](std::size_t row, const fulltext::Query& query, auto arguments) {
                               duckdb::FlatVector::GetData<bool>(result)[row] =
                                   value_or_raise(query.matches(arguments[0]));
                           });
}

void run_bm25(duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::Vector& result) {
    const auto& bound = state.expr.Cast<duckdb::BoundFunctionExpression>().bind_info;
    for_each_searched_text(
        input, state, result, [&](std::size_t row, const fulltext::Query& query, auto arguments) {
            if (!bound)
                reject("bm25() needs a column of a table, and a query that is constant",
                       "A score depends on all rows of the table. Call bm25() in a SELECT that "
                       "reads the table, with a literal or a parameter as the query.");
            duckdb::FlatVector::GetData<double>(result)[row] =
                value_or_raise(query.score(arguments[0], bound->Cast<Bm25Statistics>().statistics));
        });
    // NULLs would come first in ORDER BY bm25(...) DESC, so they score 0 like other non-matches.
    const bool is_constant = result.GetVectorType() == duckdb::VectorType::CONSTANT_VECTOR;
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    auto& validity = duckdb::FlatVector::Validity(result);
    for (std::size_t row = 0; row < (is_constant ? 1 : input.size()); ++row)
        if (!validity.RowIsValid(row)) duckdb::FlatVector::GetData<double>(result)[row] = 0;
    validity.Reset();
    if (is_constant) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
}

void run_highlight(duckdb::DataChunk& input, duckdb::ExpressionState& state,
                   duckdb::Vector& result) {
    for_each_searched_text(
        input, state, result, [&](std::size_t row, const fulltext::Query& query, auto arguments) {
            const std::string_view text = arguments[0], open = arguments[3], close = arguments[4];
            if (open.size() > kMarkerBytesMax || close.size() > kMarkerBytesMax)
                raise(sqlstate::kInvalidParameterValue,
                      "a marker of highlight() may have at most " +
                          std::to_string(kMarkerBytesMax) + " bytes");
            // Every second byte may be a match, and the list of matches is not tracked memory.
            check_value_size(text.size() / 2 * sizeof(fulltext::Span));
            const auto spans = value_or_raise(query.occurrences(text));
            check_value_size(text.size() + spans.size() * (open.size() + close.size()));
            std::string marked;
            std::size_t copied = 0;
            for (const auto [begin, end] : spans) {
                marked.append(text.substr(copied, begin - copied)).append(open);
                marked.append(text.substr(begin, end - begin)).append(close);
                copied = end;
            }
            set_text(result, row, marked.append(text.substr(copied)));
        });
}

void add_text_function(duckdb::ClientContext& context, std::string_view name,
                       const duckdb::LogicalType& result, const duckdb::scalar_function_t& run,
                       const std::vector<std::size_t>& argument_counts) {
    duckdb::ScalarFunctionSet functions{std::string(name)};
    for (const std::size_t count : argument_counts) {
        duckdb::ScalarFunction function(
            duckdb::vector<duckdb::LogicalType>(count, duckdb::LogicalType::VARCHAR), result, run,
            check_text_call, nullptr, nullptr, make_last_text_query);
        if (name == kBm25Name) {
            // A score changes with the table's other rows, so it must never be stored.
            function.stability = duckdb::FunctionStability::CONSISTENT_WITHIN_QUERY;
            function.null_handling = duckdb::FunctionNullHandling::SPECIAL_HANDLING;
            function.SetSerializeCallback(serialize_bm25);
            function.SetDeserializeCallback(deserialize_bm25);
        }
        function.SetFallible();
        functions.AddFunction(std::move(function));
    }
    duckdb::CreateScalarFunctionInfo info(std::move(functions));
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
}

}  // namespace

void add_text_functions(duckdb::DatabaseInstance& database) {
    duckdb::Connection connection(database);
    auto& context = *connection.context;
    context.RunFunctionInTransaction([&] {
        using duckdb::LogicalType;
        add_text_function(context, kMatchesName, LogicalType::BOOLEAN, run_matches, {2, 3});
        add_text_function(context, kBm25Name, LogicalType::DOUBLE, run_bm25, {2, 3});
        add_text_function(context, "highlight", LogicalType::VARCHAR, run_highlight, {2, 3, 5});
    });
}

std::optional<TextCall> text_call_of(duckdb::ClientContext& context,
                                     const duckdb::Expression& expression) {
    if (expression.GetExpressionClass() != duckdb::ExpressionClass::BOUND_FUNCTION)
        return std::nullopt;
    const auto& bound = expression.Cast<duckdb::BoundFunctionExpression>();
    const std::string& name = bound.function.name;
    // A user-defined function may have the same name.
    if (bound.function.bind != check_text_call || (name != kMatchesName && name != kBm25Name))
        return std::nullopt;
    TextCall call = parse_text_arguments(context, bound.children);
    if (bound.bind_info) call.statistics = &bound.bind_info->Cast<Bm25Statistics>().statistics;
    return call;
}

void set_statistics(duckdb::Expression& call, fulltext::Statistics statistics) {
    call.Cast<duckdb::BoundFunctionExpression>().bind_info =
        duckdb::make_uniq<Bm25Statistics>(std::move(statistics));
}

void throw_fulltext_error(const fulltext::Error& error) {
    switch (error.code) {
        case fulltext::ErrorCode::kUnavailable:
            reject(error.message);
        case fulltext::ErrorCode::kUnknownAnalyzer:
            raise(sqlstate::kUndefinedObject, error.message);
        case fulltext::ErrorCode::kInvalidQuery:
            raise(sqlstate::kSyntaxError, error.message,
                  "A query has terms, \"phrases\", prefix*, AND, OR, NOT and parentheses.");
        case fulltext::ErrorCode::kCancelled:
            throw duckdb::InterruptException();
        case fulltext::ErrorCode::kCorrupt:
            break;
    }
    raise(sqlstate::kDataCorrupted, error.message);
}

}  // namespace dlog::duck
