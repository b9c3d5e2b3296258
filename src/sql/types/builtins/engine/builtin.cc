#include "builtins/engine/builtin.h"

#include <array>
#include <map>
#include <utility>

#include <duckdb/catalog/catalog_entry/scalar_function_catalog_entry.hpp>
#include <duckdb/function/function_binder.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>

#include "base/sqlstate.h"
#include "builtins/engine/builtin_operators.h"
#include "builtins/engine/builtin_signature.h"
#include "builtins/engine/corrected_functions.h"
#include "builtins/engine/float_errors.h"
#include "builtins/engine/vector_functions.h"
#include "builtins/regexp.h"
#include "builtins/texts.h"
#include "duck/memory_limit.h"
#include "duck/types/json_comparisons.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/postgres_text.h"
#include "duck/types/sort_key.h"
#include "duck/types/type_names.h"
#include "duck/vectors.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::ScalarFunction;
using duckdb::Value;

using Lines = std::map<std::string_view, std::vector<const Builtin*>>;

constexpr Builtin variadic_form(std::string_view name, std::string_view signature, int traits = 0) {
    return {name, signature, [](Call& call) { return call.run_variadic(); }, traits};
}

constexpr Builtin kVariadicBuiltins[] = {
    {"variadic", "any -> any", nullptr, 0,
     [](BoundArguments& /*arguments*/) -> const char* {
         reject("VARIADIC is not supported here", "Pass the elements as separate arguments.");
     }},
    variadic_form("concat_variadic", "array -> text"),
    variadic_form("concat_ws_variadic", "text array -> text"),
    variadic_form("format_variadic", "text array -> text", kTakesNull),
    variadic_form("num_nulls_variadic", "array -> int4"),
    variadic_form("num_nonnulls_variadic", "array -> int4"),
    variadic_form("json_build_array_variadic", "array -> json"),
    variadic_form("jsonb_build_array_variadic", "array -> jsonb"),
    variadic_form("json_build_object_variadic", "array -> json"),
    variadic_form("jsonb_build_object_variadic", "array -> jsonb"),
    variadic_form("json_extract_path_variadic", "json text[] -> json"),
    variadic_form("jsonb_extract_path_variadic", "jsonb text[] -> jsonb"),
    variadic_form("json_extract_path_text_variadic", "json text[] -> text"),
    variadic_form("jsonb_extract_path_text_variadic", "jsonb text[] -> text"),
};

/// Adds a column for each element of all dimensions.
void add_element_columns(const Value& array, duckdb::DataChunk& to) {
    for (const Value& element : duckdb::ListValue::GetChildren(array)) {
        check_value_size(to.data.size() * (sizeof(duckdb::Vector) + builtins::kElementBytes));
        if (!element.IsNull() && is_array_type(element.type()))
            add_element_columns(element, to);
        else
            to.data.emplace_back(element);
    }
}

template <class Use>
void for_each_line(const Use& use) {
    for (const auto table : {std::span<const Builtin>(kVariadicBuiltins), json_builtins(),
                             text_builtins(), time_builtins(), calendar_builtins(),
                             modifier_builtins(), array_builtins(), number_builtins()})
        for (const Builtin& builtin : table) use(builtin);
}

const Lines& lines_by_name() {
    static const Lines* const lines = [] {
        auto* const all = new Lines();
        for_each_line([&](const Builtin& builtin) {
            if ((builtin.traits & Builtin::kOverload) == 0)
                (*all)[builtin.name].push_back(&builtin);
        });
        return all;
    }();
    return *lines;
}

/// The overload that a call is bound to: one of ours, or else one of DuckDB's.
struct ChosenOverload : duckdb::FunctionData, duckdb::ScalarFunctionInfo {
    explicit ChosenOverload(const Builtin* line, std::string other = {})
        : builtin(line), delegate(std::move(other)) {}
    [[nodiscard]] duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<ChosenOverload>(builtin, delegate);
    }
    [[nodiscard]] bool Equals(const duckdb::FunctionData& other) const override {
        return builtin == static_cast<const ChosenOverload&>(other).builtin;
    }

    const Builtin* builtin;
    std::string delegate;
};

struct LastRegexp : duckdb::FunctionLocalState {
    std::string pattern;
    std::string flags;
    /// For texts without and with letters outside ASCII.
    std::array<std::optional<builtins::Regexp>, 2> compiled;
};

void run_builtin(duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::Vector& result) {
    const auto& bound = state.expr.Cast<duckdb::BoundFunctionExpression>();
    const Builtin& builtin = *static_cast<const ChosenOverload&>(*bound.bind_info).builtin;
    const LogicalType& type = result.GetType();
    Call call(input, state, type);
    const auto write = [&](std::size_t row) {
        if (state.HasContext() && call.context().IsInterrupted())
            throw duckdb::InterruptException();
        call.move_to(row);
        for (std::size_t i = 0; i < call.size(); ++i)
            if ((builtin.traits & Builtin::kTakesNull) == 0 && call.is_null(i)) return false;
        const Value value = builtin.run(call);
        if (value.IsNull()) return false;
        if (type.InternalType() == duckdb::PhysicalType::VARCHAR)
            set_text(result, row, duckdb::StringValue::Get(value));
        else
            result.SetValue(row, value);
        return true;
    };
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    fill(input, result, write, (builtin.traits & Builtin::kVolatile) != 0);
}

duckdb::optional_ptr<duckdb::ScalarFunctionCatalogEntry> find_scalar_function(
    ClientContext& context, const std::string& name) {
    auto entry = duckdb::Catalog::GetSystemCatalog(context).GetEntry(
        context, DEFAULT_SCHEMA,
        duckdb::EntryLookupInfo(duckdb::CatalogType::SCALAR_FUNCTION_ENTRY, name),
        duckdb::OnEntryNotFound::RETURN_NULL);
    if (!entry || entry->type != duckdb::CatalogType::SCALAR_FUNCTION_ENTRY) return nullptr;
    return &entry->Cast<duckdb::ScalarFunctionCatalogEntry>();
}

[[noreturn]] void raise_no_match(const std::string& name, const BoundArguments& arguments) {
    std::string types;
    for (const auto& argument : arguments) {
        types += types.empty() ? "" : ", ";
        types += is_untyped(*argument) ? "unknown" : postgres_name(argument->return_type);
    }
    const bool is_operator = !duckdb::StringUtil::CharacterIsAlpha(name[0]);
    raise(sqlstate::kUndefinedFunction,
          (is_operator ? "operator " : "function ") + name + '(' + types + ") does not exist",
          "Its signature is " + std::string(find_builtin(name)->signature) +
              ". You might need to add explicit type casts.");
}

duckdb::unique_ptr<duckdb::FunctionData> choose(ClientContext& context, ScalarFunction& function,
                                                BoundArguments& arguments) {
    const std::string name(plain_name(function.name));
    const Builtin* best = nullptr;
    int least = 0;
    for (const Builtin* const builtin : lines_by_name().at(name)) {
        const auto cost = Signature(builtin->signature).cost_of(arguments);
        if (!cost || (best != nullptr && *cost >= least)) continue;
        best = builtin;
        least = *cost;
    }
    if (best == nullptr) {
        if (!find_scalar_function(context, name)) raise_no_match(name, arguments);
        return duckdb::make_uniq<ChosenOverload>(nullptr, name);
    }
    if (const char* const other = best->delegate == nullptr ? nullptr : best->delegate(arguments))
        return duckdb::make_uniq<ChosenOverload>(nullptr, other);
    return bind_builtin(context, *best, function, arguments);
}

duckdb::unique_ptr<duckdb::Expression> delegate(duckdb::FunctionBindExpressionInput& input) {
    const auto& chosen = static_cast<const ChosenOverload&>(*input.bind_data);
    if (chosen.builtin != nullptr) return nullptr;
    if (chosen.delegate.empty()) return std::move(input.children.at(0));
    return bind_function(input.context, chosen.delegate, std::move(input.children));
}

/// Registers one variadic function for all overloads of a name. This keeps engine startup fast, and
/// lets PostgreSQL's rules choose the overload.
void add_name(ClientContext& context, std::string_view name) {
    ScalarFunction function(builtin_name(name), {}, LogicalType::ANY, run_builtin, choose);
    function.varargs = LogicalType::ANY;
    function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    function.SetBindExpressionCallback(delegate);
    duckdb::CreateScalarFunctionInfo info(std::move(function));
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
}

void add_overload(ClientContext& context, const Builtin& builtin) {
    const std::string name(builtin.name);
    const Signature signature(builtin.signature);
    ScalarFunction function(
        name, signature.parameter_types(), signature.result_type(), run_builtin,
        [](ClientContext& session, ScalarFunction& bound, BoundArguments& arguments) {
            const auto& chosen = static_cast<const ChosenOverload&>(bound.GetExtraFunctionInfo());
            return bind_builtin(session, *chosen.builtin, bound, arguments);
        });
    function.SetExtraFunctionInfo<ChosenOverload>(&builtin);
    find_scalar_function(context, name)->functions.AddFunction(std::move(function));
}

}  // namespace

Call::Call(duckdb::DataChunk& input, duckdb::ExpressionState& state, LogicalType result)
    : input_(input), state_(state), result_(std::move(result)), cells_(input.ColumnCount()) {
    for (std::size_t i = 0; i < cells_.size(); ++i)
        input.data[i].ToUnifiedFormat(input.size(), cells_[i]);
}

bool Call::is_null(std::size_t i) const {
    return i >= size() || !cells_[i].validity.RowIsValid(cells_[i].sel->get_index(row_));
}

std::string_view Call::text(std::size_t i) const {
    const auto& text = at<duckdb::string_t>(i);
    return {text.GetData(), text.GetSize()};
}

builtins::Interval Call::interval(std::size_t i) const {
    const auto& given = at<duckdb::interval_t>(i);
    return {.months = given.months, .days = given.days, .micros = given.micros};
}

std::optional<std::string> Call::printed(std::size_t i) const {
    if (is_null(i)) return std::nullopt;
    if (type(i).id() == LogicalTypeId::VARCHAR) return std::string(text(i));
    return postgres_text(context(), value(i));
}

std::vector<std::optional<std::string>> Call::texts(std::size_t i) const {
    const Value all = value(i);
    std::vector<std::optional<std::string>> elements;
    for (const Value& element : duckdb::ListValue::GetChildren(all)) {
        elements.emplace_back();
        if (!element.IsNull()) elements.back() = duckdb::StringValue::Get(element);
    }
    return elements;
}

std::optional<builtins::Moment> Call::moment(std::size_t i) {
    if (type(i).id() == LogicalTypeId::DATE) {
        const auto date = at<duckdb::date_t>(i);
        if (!duckdb::Date::IsFinite(date)) return std::nullopt;
        return builtins::Moment{value_or_raise(builtins::make_timestamp(date.days, 0))};
    }
    if (type(i).id() == LogicalTypeId::TIME_TZ) {
        const auto zoned = at<duckdb::dtime_tz_t>(i);
        return builtins::Moment{zoned.time().micros, zoned.offset()};
    }
    const std::int64_t micros = integer(i);
    if (!is_finite_time(micros)) return std::nullopt;
    if (type(i).id() != LogicalTypeId::TIMESTAMP_TZ) return builtins::Moment{micros};
    const std::int64_t local = to_local(zones().session(), micros);
    return builtins::Moment{
        .local_micros = local,
        .offset = static_cast<std::int32_t>((local - micros) / builtins::kSecondMicros)};
}

const builtins::Regexp& Call::regexp(std::string_view pattern, std::string_view flags) {
    auto& state = state_.Cast<duckdb::ExecuteFunctionState>().local_state;
    if (!state) state = duckdb::make_uniq<LastRegexp>();
    auto& last = state->Cast<LastRegexp>();
    if (last.pattern != pattern || last.flags != flags) {
        last.compiled = {};
        last.pattern = pattern;
        last.flags = flags;
    }
    // Only a class or a word boundary depends on the alphabet. The text is always the first
    // argument.
    const bool is_unicode = (pattern.contains('\\') || pattern.contains("[:")) &&
                            builtins::has_letter_outside_ascii(text(0));
    auto& compiled = last.compiled.at(is_unicode ? 1 : 0);
    if (!compiled) compiled = value_or_raise(builtins::Regexp::make(pattern, flags, is_unicode));
    return *compiled;
}

ZoneLookup& Call::zones() {
    return zones_ ? *zones_ : zones_.emplace(context());
}

Value Call::run_variadic() {
    duckdb::DataChunk arguments;
    for (std::size_t i = 0; i + 1 < size(); ++i) arguments.data.emplace_back(value(i));
    if (!is_null(size() - 1)) add_element_columns(value(size() - 1), arguments);
    arguments.SetCardinality(1);
    std::string_view name =
        plain_name(state_.expr.Cast<duckdb::BoundFunctionExpression>().function.name);
    name.remove_suffix(kVariadicSuffix.size());
    Call call(arguments, state_, result_);
    return find_builtin(name)->run(call);
}

Value Call::time(std::int64_t micros) const {
    if (result_.id() == LogicalTypeId::TIME) return Value::TIME(duckdb::dtime_t(micros));
    if (result_.id() == LogicalTypeId::TIMESTAMP)
        return Value::TIMESTAMP(duckdb::timestamp_t(micros));
    return Value::TIMESTAMPTZ(duckdb::timestamp_tz_t(micros));
}

Value Call::list(duckdb::vector<Value> elements) const {
    check_value_size(elements.size() * builtins::kElementBytes);
    const LogicalType& type = duckdb::ListType::GetChildType(result_);
    for (Value& element : elements)
        if (!element.IsNull() && type.id() == LogicalTypeId::VARCHAR) element.Reinterpret(type);
    return Value::LIST(type, std::move(elements));
}

const Builtin* find_builtin(std::string_view name) {
    const auto found = lines_by_name().find(name);
    return found == lines_by_name().end() ? nullptr : found->second.front();
}

duckdb::unique_ptr<duckdb::FunctionData> bind_builtin(ClientContext& context,
                                                      const Builtin& builtin,
                                                      ScalarFunction& function,
                                                      BoundArguments& arguments) {
    Signature(builtin.signature).apply(context, function, arguments);
    function.SetFunctionCallback(builtin.run_chunk == nullptr ? run_builtin : builtin.run_chunk);
    function.SetFallible();
    if ((builtin.traits & Builtin::kVolatile) != 0)
        function.SetStability(duckdb::FunctionStability::VOLATILE);
    if ((builtin.traits & Builtin::kStable) != 0)
        function.SetStability(duckdb::FunctionStability::CONSISTENT_WITHIN_QUERY);
    return duckdb::make_uniq<ChosenOverload>(&builtin);
}

const std::string* literal_in(const duckdb::Expression& expression) {
    if (expression.GetExpressionClass() != duckdb::ExpressionClass::BOUND_CONSTANT) return nullptr;
    const Value& value = expression.Cast<duckdb::BoundConstantExpression>().value;
    if (value.IsNull() || value.type() != LogicalType::VARCHAR) return nullptr;
    return &duckdb::StringValue::Get(value);
}

bool is_untyped(const duckdb::Expression& expression) {
    const LogicalTypeId type = expression.return_type.id();
    // A text parameter may be NULL, which `literal_in` does not detect, so test the type directly.
    const bool is_text =
        expression.GetExpressionClass() == duckdb::ExpressionClass::BOUND_CONSTANT &&
        expression.return_type == LogicalType::VARCHAR;
    return is_text || type == LogicalTypeId::UNKNOWN || type == LogicalTypeId::SQLNULL;
}

void add_builtins(ClientContext& context) {
    for (const auto& [name, lines] : lines_by_name()) add_name(context, name);
    for_each_line([&](const Builtin& builtin) {
        if ((builtin.traits & Builtin::kOverload) != 0) add_overload(context, builtin);
    });
    add_builtin_operators(context);
    correct_functions(context);
    add_float_errors(context);
    add_jsonb_type(context);
    add_vector_functions(context);
    add_sort_keys(context);
    add_json_number_check(context);
}

}  // namespace dlog::duck
