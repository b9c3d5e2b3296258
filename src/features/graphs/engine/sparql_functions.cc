#include "graphs/engine/sparql_functions.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <random>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/regular_expressions.h"
#include "duck/vectors.h"
#include "graphs/engine/fact_statements.h"
#include "graphs/sparql/evaluator.h"
#include "graphs/sparql/parser.h"
#include "graphs/sparql/term.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
using duckdb::UnifiedVectorFormat;
using duckdb::Vector;

/// Limits the result of REPLACE, which can grow with every match.
constexpr std::size_t kReplacedBytesMax = std::size_t{64} << 20;
/// Limits the input of REPLACE. Every byte may be a match, and all matches are in memory at once:
/// up to 120 bytes each, plus 40 per capture group.
constexpr std::size_t kSearchedBytesMax = std::size_t{4} << 20;

/// Per-thread random numbers and regular expressions.
class DuckEnvironment : public duckdb::FunctionLocalState, public sparql::Environment {
  public:
    explicit DuckEnvironment(duckdb::ClientContext& context) : context_(context) {}

    std::uint64_t random() override { return chance_(); }

    std::optional<bool> matches(std::string_view text, std::string_view pattern,
                                std::string_view flags) override {
        const auto* const regex = find(pattern, flags);
        duckdb_re2::Match match;
        if (regex == nullptr) return std::nullopt;
        return duckdb_re2::RegexSearch(std::string(text), match, *regex);
    }

    std::optional<std::string> replace(std::string_view text, std::string_view pattern,
                                       std::string_view replacement,
                                       std::string_view flags) override {
        const auto* const regex = find(pattern, flags);
        // The whole match is a group too.
        const auto groups = 1 + static_cast<std::size_t>(std::ranges::count(pattern, '('));
        if (regex == nullptr || text.size() > kSearchedBytesMax / groups) return std::nullopt;
        auto matches = find_all(text, *regex);
        if (!matches) return std::nullopt;
        std::string result;
        std::size_t copied = 0;
        for (duckdb_re2::Match& match : *matches) {
            // XPath rejects patterns that match the empty string.
            if (match.length(0) == 0 || result.size() > kReplacedBytesMax) return std::nullopt;
            result += text.substr(copied, match.position(0) - copied);
            if (!add_replacement(result, replacement, match)) return std::nullopt;
            copied = match.position(0) + match.length(0);
        }
        result += text.substr(copied);
        return result;
    }

  private:
    /// Returns the matches from left to right, or nullopt if an empty match splits a character.
    static std::optional<duckdb::vector<duckdb_re2::Match>> find_all(
        std::string_view text, const duckdb_re2::Regex& regex) {
        try {
            return duckdb_re2::RegexFindAll(std::string(text), regex);
        } catch (const std::runtime_error&) {
            return std::nullopt;
        }
    }

    /// `$1` is the first group; `\$` and `\\` are a dollar and a backslash.
    static bool add_replacement(std::string& to, std::string_view replacement,
                                duckdb_re2::Match& match) {
        for (std::size_t i = 0; i < replacement.size(); ++i) {
            const char c = replacement[i];
            if (c != '$' && c != '\\') {
                to += c;
                continue;
            }
            if (++i == replacement.size()) return false;
            if (c == '\\') {
                to += replacement[i];
                continue;
            }
            if (replacement[i] < '0' || replacement[i] > '9') return false;
            const auto group = static_cast<std::size_t>(replacement[i] - '0');
            if (group < match.groups.size()) to += match.str(group);
        }
        return true;
    }

    /// Compiles the pattern with XPath's flags, or returns null if it is invalid. DuckDB's wrapper
    /// ignores case by default.
    const duckdb_re2::Regex* find(std::string_view pattern, std::string_view flags) {
        if (context_.IsInterrupted()) throw duckdb::InterruptException();
        std::string text = "(?";
        for (const char flag : {'i', 'm', 's'})
            if (flags.contains(flag)) text += flag;
        text += flags.contains('i') ? ":" : "-i:";
        for (const char c : pattern) {
            if (flags.contains('x') && duckdb::StringUtil::CharacterIsSpace(c)) continue;
            const bool is_special = std::string_view("\\^$.|?*+()[]{}").contains(c);
            if (flags.contains('q') && is_special) text += '\\';
            text += c;
        }
        text += ')';
        return patterns_.find(text);
    }

    duckdb::ClientContext& context_;
    std::mt19937_64 chance_{std::random_device{}()};
    RegularExpressions patterns_;
};

duckdb::unique_ptr<duckdb::FunctionLocalState> make_environment(
    duckdb::ExpressionState& state, const duckdb::BoundFunctionExpression& /*expression*/,
    duckdb::FunctionData* /*data*/) {
    return duckdb::make_uniq<DuckEnvironment>(state.GetContext());
}

/// The expression in the first argument, which is parsed once.
struct Program : duckdb::FunctionData {
    explicit Program(std::string from) : text(std::move(from)) {
        auto read = sparql::parse_expression(text);
        if (!read)
            raise_parse_error({.sqlstate = sqlstate::kSyntaxError,
                               .message = "invalid SPARQL expression: " + read.error().message},
                              text, read.error().at);
        expression = std::make_shared<const sparql::Expression>(*std::move(read));
    }

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<Program>(*this);
    }
    bool Equals(const duckdb::FunctionData& other) const override {
        return text == other.Cast<Program>().text;
    }

    std::string text;
    std::shared_ptr<const sparql::Expression> expression;
};

duckdb::unique_ptr<duckdb::FunctionData> read_program(
    duckdb::ClientContext& context, duckdb::ScalarFunction& /*function*/,
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& arguments) {
    if (arguments.empty() || arguments[0]->HasParameter() || !arguments[0]->IsFoldable())
        raise(sqlstate::kSyntaxError, "the SPARQL expression must be a constant");
    const auto text = duckdb::ExpressionExecutor::EvaluateScalar(context, *arguments[0]);
    return duckdb::make_uniq<Program>(text.IsNull() ? std::string() : text.ToString());
}

/// Calls `write(row, value)` for each row. The callback returns false to produce NULL.
template <class Write>
void evaluate_rows(duckdb::DataChunk& input, duckdb::ExpressionState& state, Vector& result,
                   const Write& write) {
    const auto& call = state.expr.Cast<duckdb::BoundFunctionExpression>();
    const auto& expression = *call.bind_info->Cast<Program>().expression;
    auto& environment =
        duckdb::ExecuteFunctionState::GetFunctionState(state)->Cast<DuckEnvironment>();
    std::vector<Texts> columns;
    for (std::size_t i = 1; i < input.ColumnCount(); ++i)
        columns.emplace_back(input.data[i], input.size());
    std::vector<sparql::Argument> arguments(columns.size());
    const auto evaluate_row = [&](std::size_t row) {
        for (std::size_t i = 0; i < columns.size(); ++i) arguments[i] = columns[i].at(row);
        return write(row, sparql::evaluate(expression, arguments, environment));
    };
    fill(input, result, evaluate_row,
         call.function.GetStability() == duckdb::FunctionStability::VOLATILE);
}

void give_values(duckdb::DataChunk& input, duckdb::ExpressionState& state, Vector& result) {
    evaluate_rows(input, state, result, [&](std::size_t row, const sparql::Value& value) {
        if (value.is_error()) return false;
        if (value.source.empty())
            set_text(result, row, sparql::term_of(value));
        else
            set_text(result, row, value.source);
        return true;
    });
}

void test_rows(duckdb::DataChunk& input, duckdb::ExpressionState& state, Vector& result) {
    evaluate_rows(input, state, result, [&](std::size_t row, const sparql::Value& value) {
        const auto truth = sparql::truth_of(value);
        duckdb::FlatVector::GetData<bool>(result)[row] = truth.value_or(false);
        return truth.has_value();
    });
}

/// Applies `change` to the RDF term in each row.
template <std::string (*change)(std::string_view)>
void change_terms(duckdb::DataChunk& input, duckdb::ExpressionState& /*state*/, Vector& result) {
    duckdb::UnaryExecutor::Execute<duckdb::string_t, duckdb::string_t>(
        input.data[0], result, input.size(), [&](const duckdb::string_t& term) {
            const std::string text = change({term.GetData(), term.GetSize()});
            return duckdb::StringVector::AddString(result, text);
        });
}

/// Returns a string that is not a valid RDF term unchanged, since other clients may write anything.
std::string plain_text(std::string_view term) {
    const auto view = sparql::view_term(term);
    if (!view || view->kind == sparql::TermKind::kBlank) return std::string(term);
    return view->kind == sparql::TermKind::kIri ? std::string(view->text)
                                                : sparql::unescaped(view->text);
}

/// Applies `reduce` to the RDF terms of each group, which are passed as a list.
template <class Reduce>
void reduce_lists(duckdb::DataChunk& input, Vector& result, const Reduce& reduce) {
    UnifiedVectorFormat lists;
    input.data[0].ToUnifiedFormat(input.size(), lists);
    const Texts terms(duckdb::ListVector::GetEntry(input.data[0]),
                      duckdb::ListVector::GetListSize(input.data[0]));
    std::vector<sparql::Argument> arguments;
    fill(input, result, [&](std::size_t row) {
        arguments.clear();
        const auto index = lists.sel->get_index(row);
        if (lists.validity.RowIsValid(index)) {
            const auto entry = UnifiedVectorFormat::GetData<duckdb::list_entry_t>(lists)[index];
            for (std::size_t i = 0; i < entry.length; ++i)
                arguments.push_back(terms.at(entry.offset + i));
        }
        const sparql::Value value = reduce(arguments, row);
        if (!value.is_error()) set_text(result, row, sparql::term_of(value));
        return !value.is_error();
    });
}

void sum_lists(duckdb::DataChunk& input, duckdb::ExpressionState& /*state*/, Vector& result) {
    reduce_lists(input, result,
                 [](const auto& terms, std::size_t) { return sparql::sum_of(terms); });
}

void average_lists(duckdb::DataChunk& input, duckdb::ExpressionState& /*state*/, Vector& result) {
    reduce_lists(input, result,
                 [](const auto& terms, std::size_t) { return sparql::average_of(terms); });
}

void join_lists(duckdb::DataChunk& input, duckdb::ExpressionState& /*state*/, Vector& result) {
    const Texts separators(input.data[1], input.size());
    reduce_lists(input, result, [&](const auto& terms, std::size_t row) {
        return sparql::concatenation_of(terms, separators.at(row).value_or(""));
    });
}

void add_sparql_scalar(duckdb::ClientContext& context, duckdb::ScalarFunction function) {
    duckdb::CreateScalarFunctionInfo info(std::move(function));
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
}

/// Defines a function that takes an expression and its arguments, any of which may be NULL.
duckdb::ScalarFunction evaluating(const char* name, const LogicalType& result,
                                  const duckdb::scalar_function_t& run,
                                  duckdb::FunctionStability stability) {
    return {name,
            {LogicalType::VARCHAR},
            result,
            run,
            read_program,
            nullptr,
            nullptr,
            make_environment,
            LogicalType::VARCHAR,
            stability,
            duckdb::FunctionNullHandling::SPECIAL_HANDLING};
}

duckdb::ScalarFunction reducing(const char* name, duckdb::vector<LogicalType> arguments,
                                const duckdb::scalar_function_t& run) {
    duckdb::ScalarFunction function(name, std::move(arguments), LogicalType::VARCHAR, run);
    function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    return function;
}

}  // namespace

void add_sparql_functions(duckdb::DatabaseInstance& database) {
    duckdb::Connection connection(database);
    auto& context = *connection.context;
    const LogicalType text = LogicalType::VARCHAR;
    const LogicalType texts = LogicalType::LIST(text);
    context.RunFunctionInTransaction([&] {
        using duckdb::FunctionStability;
        add_sparql_scalar(
            context, evaluating("sparql_value", text, give_values, FunctionStability::CONSISTENT));
        add_sparql_scalar(context, evaluating("sparql_random_value", text, give_values,
                                              FunctionStability::VOLATILE));
        add_sparql_scalar(context, evaluating("sparql_test", LogicalType::BOOLEAN, test_rows,
                                              FunctionStability::CONSISTENT));
        add_sparql_scalar(context, {"sparql_order", {text}, text, change_terms<sparql::order_key>});
        add_sparql_scalar(context,
                          {"sparql_key", {text}, text, change_terms<sparql::equality_key>});
        add_sparql_scalar(context, {"sparql_text", {text}, text, change_terms<plain_text>});
        add_sparql_scalar(context, reducing("sparql_sum", {texts}, sum_lists));
        add_sparql_scalar(context, reducing("sparql_average", {texts}, average_lists));
        add_sparql_scalar(context, reducing("sparql_join", {texts, text}, join_lists));
        add_sparql_scalar(context, valid_at_function());
    });
}

}  // namespace dlog::duck
