#include "duck/function_limits.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <deque>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <duckdb/catalog/catalog_entry/scalar_function_catalog_entry.hpp>
#include <duckdb/execution/expression_executor.hpp>

#include "base/json_cursor.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/memory_limit.h"
#include "duck/replaced_bind.h"
#include "duck/vectors.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::ExpressionState;
using duckdb::Vector;

/// About ten seconds of work, during which the call cannot be cancelled.
constexpr std::size_t kStepsMax = 10'000'000'000;
/// A chunk that needs more steps than this is computed one row at a time.
constexpr std::size_t kStepsAtOnce = 500'000'000;
/// Maximum JSON nesting depth for recursive functions. Deeper input would overflow the stack.
constexpr std::size_t kLevelsMax = 1000;

/// An upper bound on the cost of one call. DuckDB does not track this memory.
struct Cost {
    std::size_t bytes = 0;
    std::size_t steps = 0;
};

/// The arguments of a function for one chunk of rows.
class WatchedArguments {
  public:
    explicit WatchedArguments(DataChunk& input) : input_(input) {
        for (Vector& column : input.data) texts_.emplace_back(column, input.size());
    }

    /// Returns an empty string for NULL and for non-string types.
    std::string_view text(std::size_t column, std::size_t row) const {
        if (input_.data[column].GetType().InternalType() != duckdb::PhysicalType::VARCHAR)
            return {};
        return texts_[column].at(row).value_or("");
    }
    /// Returns zero for NULL, negative and non-numeric values.
    std::size_t number(std::size_t column, std::size_t row) const {
        duckdb::Value value = input_.data[column].GetValue(row);
        if (value.IsNull() || !value.DefaultTryCastAs(duckdb::LogicalType::BIGINT)) return 0;
        return static_cast<std::size_t>(std::max<std::int64_t>(0, value.GetValue<std::int64_t>()));
    }
    std::size_t count() const { return texts_.size(); }

  private:
    DataChunk& input_;
    std::vector<Texts> texts_;
};

/// lpad(text, length, fill) and rpad().
Cost cost_of_padding(const WatchedArguments& given, std::size_t row) {
    constexpr std::size_t kCharacterBytesMax = 4;
    return {.bytes = given.number(1, row) * kCharacterBytesMax};
}

/// replace(text, old, new)
Cost cost_of_replacing(const WatchedArguments& given, std::size_t row) {
    const std::size_t text = given.text(0, row).size();
    const std::size_t old = given.text(1, row).size();
    return {.bytes = old == 0 ? text : text + text / old * given.text(2, row).size()};
}

/// regexp_replace(text, pattern, new, options): every character may match, and \1 copies the match.
Cost cost_of_replacing_matches(const WatchedArguments& given, std::size_t row) {
    const std::size_t text = given.text(0, row).size();
    const std::string_view replacement = given.text(2, row);
    const auto groups = static_cast<std::size_t>(std::ranges::count(replacement, '\\'));
    const bool is_global = given.count() > 3 && given.text(3, row).contains('g');
    const std::size_t matches = is_global ? text + 1 : 1;
    return {.bytes = text * (groups + 1) + matches * replacement.size()};
}

/// printf(pattern, values...) and format() cost the largest width or precision in the pattern.
Cost cost_of_printing(const WatchedArguments& given, std::size_t row) {
    const std::string_view pattern = given.text(0, row);
    std::size_t largest = 0;
    for (const char* at = pattern.begin(); at < pattern.end(); ++at) {
        std::size_t number = 0;
        const auto [end, error] = std::from_chars(at, pattern.end(), number);
        if (error == std::errc::result_out_of_range) number = SIZE_MAX / 2;
        largest = std::max(largest, number);
        at = std::max(at, end);
        if (at == pattern.end()) break;
    }
    // %*d and {:{}} take the width from an argument.
    if (pattern.contains('*') || pattern.contains(":{"))
        for (std::size_t i = 1; i < given.count(); ++i)
            largest = std::max(largest, given.number(i, row));
    return {.bytes = largest};
}

/// levenshtein(left, right) and similar functions compare every pair of characters.
Cost cost_of_comparing(const WatchedArguments& given, std::size_t row) {
    return {.steps = given.text(0, row).size() * given.text(1, row).size()};
}

/// damerau_levenshtein(left, right) allocates a matrix of all character pairs.
Cost cost_of_pairs(const WatchedArguments& given, std::size_t row) {
    return {.bytes = cost_of_comparing(given, row).steps * sizeof(std::uint64_t)};
}

void expect_few_levels(std::string_view json) {
    if (json_depth(json) > kLevelsMax)
        raise(sqlstate::kProgramLimitExceeded,
              "the JSON has more than " + std::to_string(kLevelsMax) + " levels of nesting");
}

/// json_structure(json), json_contains(json, other) and json_merge_patch(json...)
Cost cost_of_descending(const WatchedArguments& given, std::size_t row) {
    for (std::size_t i = 0; i < given.count(); ++i) expect_few_levels(given.text(i, row));
    return {};
}

using Measure = Cost (*)(const WatchedArguments&, std::size_t row);

constexpr std::pair<std::string_view, Measure> kMeasured[] = {
    {"lpad", cost_of_padding},
    {"rpad", cost_of_padding},
    {"replace", cost_of_replacing},
    {"regexp_replace", cost_of_replacing_matches},
    {"printf", cost_of_printing},
    {"format", cost_of_printing},
    {"levenshtein", cost_of_comparing},
    {"editdist3", cost_of_comparing},
    {"jaro_similarity", cost_of_comparing},
    {"jaro_winkler_similarity", cost_of_comparing},
    {"damerau_levenshtein", cost_of_pairs},
    {"json_structure", cost_of_descending},
    {"json_contains", cost_of_descending},
    {"json_merge_patch", cost_of_descending},
};

/// DuckDB parses the second argument of these functions, a JSON structure, at bind time.
constexpr std::array<std::string_view, 4> kTransforming = {
    "json_transform", "json_transform_strict", "from_json", "from_json_strict"};

duckdb::unique_ptr<duckdb::FunctionData> bind_watched(
    duckdb::ClientContext& context, duckdb::ScalarFunction& function,
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& arguments) {
    const duckdb::Expression& structure = *arguments.at(1);
    if (!structure.HasParameter() && structure.IsFoldable()) {
        const duckdb::Value value = duckdb::ExpressionExecutor::EvaluateScalar(context, structure);
        if (!value.IsNull()) expect_few_levels(value.ToString());
    }
    return bind_as_duckdb(context, function, arguments);
}

struct Watched {
    duckdb::scalar_function_t run;
    Measure measure = nullptr;
};

void look(ExpressionState& state) {
    if (state.HasContext() && state.GetContext().IsInterrupted())
        throw duckdb::InterruptException();
}

/// Returns the total number of steps for all rows. Throws if a single row exceeds a limit.
std::size_t measure_rows(Measure measure, DataChunk& input) {
    const WatchedArguments given(input);
    std::size_t steps = 0;
    for (std::size_t row = 0; row < input.size(); ++row) {
        const Cost cost = measure(given, row);
        check_value_size(cost.bytes);
        if (cost.steps > kStepsMax)
            raise(sqlstate::kProgramLimitExceeded, "the strings are too long to be compared");
        steps += cost.steps;
    }
    return steps;
}

void run_one_by_one(const Watched& function, DataChunk& input, ExpressionState& state,
                    Vector& result) {
    for (std::size_t row = 0; row < input.size(); ++row) {
        look(state);
        duckdb::SelectionVector place(1);
        place.set_index(0, row);
        DataChunk one;
        one.InitializeEmpty(input.GetTypes());
        one.Slice(input, place, 1);
        Vector value(result.GetType());
        function.run(one, state, value);
        result.SetValue(row, value.GetValue(0));
    }
}

void run_watched(const Watched& function, DataChunk& input, ExpressionState& state,
                 Vector& result) {
    look(state);
    if (function.measure != nullptr && input.size() > 0 &&
        measure_rows(function.measure, input) > kStepsAtOnce && !input.AllConstant())
        return run_one_by_one(function, input, state, result);
    function.run(input, state, result);
}

}  // namespace

void watch_functions(duckdb::DatabaseInstance& database) {
    // DuckDB copies the callback for each call, so it captures only a pointer. The `Watched`
    // objects live as long as the process.
    static std::mutex mutex;
    static auto& all = *new std::deque<Watched>();
    const std::lock_guard lock(mutex);
    duckdb::Connection connection(database);
    auto& context = *connection.context;
    const auto watch = [&](duckdb::CatalogEntry& entry) {
        if (entry.type != duckdb::CatalogType::SCALAR_FUNCTION_ENTRY) return;
        const auto* const known = std::ranges::find(
            kMeasured, entry.name, [](const auto& measured) { return measured.first; });
        const Measure measure = known == std::end(kMeasured) ? nullptr : known->second;
        for (auto& function :
             entry.Cast<duckdb::ScalarFunctionCatalogEntry>().functions.functions) {
            if (!function.HasFunctionCallback()) continue;
            if (std::ranges::find(kTransforming, entry.name) != kTransforming.end())
                replace_bind(function, bind_watched);
            const Watched& watched =
                all.emplace_back(Watched{function.GetFunctionCallback(), measure});
            function.SetFunctionCallback(
                [&watched](DataChunk& input, ExpressionState& state, Vector& result) {
                    run_watched(watched, input, state, result);
                });
        }
    };
    context.RunFunctionInTransaction([&] {
        duckdb::Catalog::GetSystemCatalog(context)
            .GetSchema(context, DEFAULT_SCHEMA)
            .Scan(context, duckdb::CatalogType::SCALAR_FUNCTION_ENTRY, watch);
    });
}

}  // namespace dlog::duck
