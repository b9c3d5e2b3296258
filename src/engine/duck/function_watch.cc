#include "duck/function_watch.h"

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

#include "duck/errors.h"
#include "duck/memory_limit.h"
#include "duck/replaced_bind.h"
#include "duck/vectors.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::ExpressionState;
using duckdb::Vector;

/// Some ten seconds, in which nothing can stop the call.
constexpr std::size_t kStepsMost = 10'000'000'000;
/// Rows that take more together are computed one by one.
constexpr std::size_t kStepsAtOnce = 500'000'000;
/// The depth of JSON for functions that recurse at each level. More would overflow the stack.
constexpr std::size_t kLevelsMost = 1000;

/// An upper bound of what one call takes. DuckDB does not count this memory.
struct Cost {
    std::size_t bytes = 0;
    std::size_t steps = 0;
};

/// The arguments of a function for some rows.
class WatchedArguments {
  public:
    explicit WatchedArguments(DataChunk& input) : input_(input) {
        for (Vector& column : input.data) texts_.emplace_back(column, input.size());
    }

    /// Empty for NULL, and for what is no text.
    std::string_view text(std::size_t column, std::size_t row) const {
        if (input_.data[column].GetType().InternalType() != duckdb::PhysicalType::VARCHAR)
            return {};
        return texts_[column].at(row).value_or("");
    }
    /// Zero for what is no number above it.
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

/// lpad(text, length, filling) and rpad().
Cost cost_of_padding(const WatchedArguments& given, std::size_t row) {
    constexpr std::size_t kCharacterBytesMost = 4;
    return {.bytes = given.number(1, row) * kCharacterBytesMost};
}

/// replace(text, old, new)
Cost cost_of_replacing(const WatchedArguments& given, std::size_t row) {
    const std::size_t text = given.text(0, row).size();
    const std::size_t old = given.text(1, row).size();
    return {.bytes = old == 0 ? text : text + text / old * given.text(2, row).size()};
}

/// regexp_replace(text, pattern, new, options): each character may be a match, and \1 adds it.
Cost cost_of_replacing_matches(const WatchedArguments& given, std::size_t row) {
    const std::size_t text = given.text(0, row).size();
    const std::string_view replacement = given.text(2, row);
    const auto groups = static_cast<std::size_t>(std::ranges::count(replacement, '\\'));
    const bool is_global = given.count() > 3 && given.text(3, row).contains('g');
    const std::size_t matches = is_global ? text + 1 : 1;
    return {.bytes = text * (groups + 1) + matches * replacement.size()};
}

/// printf(pattern, values...) and format(): the largest width or precision that the pattern names.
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
    // %*d and {:{}} take the width from the values.
    if (pattern.contains('*') || pattern.contains(":{"))
        for (std::size_t i = 1; i < given.count(); ++i)
            largest = std::max(largest, given.number(i, row));
    return {.bytes = largest};
}

/// levenshtein(left, right) and its like compare each character with each.
Cost cost_of_comparing(const WatchedArguments& given, std::size_t row) {
    return {.steps = given.text(0, row).size() * given.text(1, row).size()};
}

/// damerau_levenshtein(left, right) has a table of all pairs.
Cost cost_of_pairs(const WatchedArguments& given, std::size_t row) {
    return {.bytes = cost_of_comparing(given, row).steps * sizeof(std::uint64_t)};
}

void expect_few_levels(std::string_view json) {
    std::size_t level = 0;
    bool is_quoted = false;
    for (std::size_t i = 0; i < json.size(); ++i) {
        const char c = json[i];
        if (c == '"') is_quoted = !is_quoted;
        if (is_quoted) {
            if (c == '\\') ++i;
            continue;
        }
        if (c == '[' || c == '{') ++level;
        if ((c == ']' || c == '}') && level > 0) --level;
        if (level > kLevelsMost)
            raise({.sqlstate = "54000",
                   .message = "the JSON has more than " + std::to_string(kLevelsMost) +
                              " levels, one within the other"});
    }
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

/// DuckDB reads their second argument, a structure as JSON, when it binds the call.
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

/// Returns how many steps the rows take together. Throws if one of them takes too much.
std::size_t measure_rows(Measure measure, DataChunk& input) {
    const WatchedArguments given(input);
    std::size_t steps = 0;
    for (std::size_t row = 0; row < input.size(); ++row) {
        const Cost cost = measure(given, row);
        expect_room_for_value(cost.bytes);
        if (cost.steps > kStepsMost)
            raise({.sqlstate = "54000", .message = "the texts are too long to be compared"});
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
    // DuckDB copies a function for each call. A pointer is cheap to copy, and what it points to is
    // there as long as the process.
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
