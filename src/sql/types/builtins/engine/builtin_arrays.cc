/// Array functions and operators (PostgreSQL 15 §9.19). A multidimensional array is a list of
/// lists, and the lower bound of each dimension is 1.
#include <algorithm>
#include <unordered_set>
#include <utility>

#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "builtins/texts.h"
#include "duck/memory_limit.h"
#include "duck/types/postgres_text.h"
#include "duck/types/sort_key.h"
#include "duck/types/type_names.h"
#include "duck/types/vector_type.h"

namespace dlog::duck {
namespace {

using duckdb::ListValue;
using duckdb::LogicalTypeId;
using duckdb::Value;
using ArrayElements = duckdb::vector<Value>;

bool is_array(const Value& value) {
    return !value.IsNull() && value.type().id() == LogicalTypeId::LIST && !is_vector(value.type());
}

ArrayElements array_elements(const Call& call, std::size_t i) {
    return ListValue::GetChildren(call.value(i));
}

void add_leaves(const Value& array, ArrayElements& to) {
    for (const Value& element : ListValue::GetChildren(array)) {
        if (is_array(element))
            add_leaves(element, to);
        else
            to.push_back(element);
    }
}

/// Returns the elements of all dimensions as a flat list.
ArrayElements leaves(const Call& call, std::size_t i) {
    ArrayElements all;
    add_leaves(call.value(i), all);
    return all;
}

/// Returns the size of each dimension. An empty array has no dimensions.
std::vector<std::size_t> dimensions(const Call& call) {
    const Value array = call.value(0);
    std::vector<std::size_t> sizes;
    for (const Value* part = &array; is_array(*part); part = &ListValue::GetChildren(*part)[0]) {
        if (ListValue::GetChildren(*part).empty()) return {};
        sizes.push_back(ListValue::GetChildren(*part).size());
    }
    return sizes;
}

/// Returns the size of the dimension given by the second argument, or 0 if it does not exist.
std::size_t size_of_dimension(const Call& call) {
    const auto sizes = dimensions(call);
    const std::int64_t number = call.integer(1);
    return number < 1 || number > std::ssize(sizes) ? 0
                                                    : sizes[static_cast<std::size_t>(number - 1)];
}

Value count_or_null(std::size_t count) {
    return count == 0 ? Value() : count_value(count);
}

Value length(Call& call) {
    return count_or_null(size_of_dimension(call));
}

Value dimensions_text(Call& call) {
    std::string text;
    for (const std::size_t size : dimensions(call)) text += "[1:" + std::to_string(size) + ']';
    return text.empty() ? Value() : Value(text);
}

Value subscripts(Call& call) {
    ArrayElements numbers;
    for (std::size_t i = size_of_dimension(call); i > 0; --i) numbers.push_back(count_value(i));
    if (!call.truth_or(2, false)) std::ranges::reverse(numbers);
    return call.list(std::move(numbers));
}

/// `wanted` must be a result of `comparable_value`.
bool is_same_element(const Value& element, const Value& wanted) {
    if (element.IsNull() || wanted.IsNull()) return element.IsNull() == wanted.IsNull();
    return Value::NotDistinctFrom(comparable_value(element), wanted);
}

ArrayElements positions(const Call& call, std::int64_t first) {
    const Value wanted = comparable_value(call.value(1));
    ArrayElements found;
    std::int32_t position = 0;
    for (const Value& element : array_elements(call, 0))
        if (++position >= first && is_same_element(element, wanted))
            found.push_back(Value::INTEGER(position));
    return found;
}

Value array_position(Call& call) {
    if (call.is_null(0)) return Value();
    if (call.size() > 2 && call.is_null(2))
        raise(sqlstate::kNullValueNotAllowed, "initial position must not be null");
    const ArrayElements found = positions(call, call.optional_integer(2).value_or(1));
    return found.empty() ? Value() : found.front();
}

/// array_replace, or array_remove if there is no third argument.
Value array_replace(Call& call) {
    if (call.is_null(0)) return Value();
    const Value wanted = comparable_value(call.value(1));
    const std::size_t added_bytes = call.printed(2).value_or("").size();
    ArrayElements kept;
    std::size_t bytes = 0;
    for (Value& element : array_elements(call, 0)) {
        const bool is_wanted = is_same_element(element, wanted);
        if (is_wanted) check_value_size(bytes += added_bytes);
        if (!is_wanted || call.size() > 2) kept.push_back(is_wanted ? call.value(2) : element);
    }
    return call.list(std::move(kept));
}

Value array_fill(Call& call) {
    if (call.is_null(1) || std::ranges::any_of(array_elements(call, 1), &Value::IsNull))
        raise(sqlstate::kNullValueNotAllowed, "the dimensions of an array cannot be null");
    const ArrayElements sizes = array_elements(call, 1);
    if (sizes.size() > 1)
        reject("array_fill() supports only one dimension", "Nest one call in another.");
    const std::int32_t size = sizes.empty() ? 0 : sizes[0].GetValue<std::int32_t>();
    if (size < 0) raise(sqlstate::kProgramLimitExceeded, "array size exceeds the maximum allowed");
    const auto count = static_cast<std::size_t>(size);
    check_value_size(count * (builtins::kElementBytes + call.printed(0).value_or("").size()));
    return call.list(ArrayElements(count, call.value(0)));
}

Value trim_array(Call& call) {
    ArrayElements kept = array_elements(call, 0);
    if (call.integer(1) < 0 || call.integer(1) > std::ssize(kept))
        raise(sqlstate::kArraySubscriptError,
              "number of elements to trim must be between 0 and " + std::to_string(kept.size()));
    kept.erase(kept.end() - call.integer(1), kept.end());
    return call.list(std::move(kept));
}

Value to_string(Call& call) {
    if (call.is_null(0) || call.is_null(1)) return Value();
    std::string text;
    bool is_first = true;
    for (const Value& element : leaves(call, 0)) {
        if (element.IsNull() && call.is_null(2)) continue;
        if (!std::exchange(is_first, false)) text += call.text(1);
        text += element.IsNull() ? std::string(call.text(2))
                : element.type().id() == LogicalTypeId::VARCHAR
                    ? duckdb::StringValue::Get(element)
                    : postgres_text(call.context(), element);
        check_value_size(text.size());
    }
    return Value(std::move(text));
}

struct ElementIdentity {
    std::size_t operator()(const Value& value) const { return value.Hash(); }
    bool operator()(const Value& one, const Value& other) const {
        return Value::NotDistinctFrom(one, other);
    }
};
/// Holds non-NULL results of `comparable_value`.
using ElementSet = std::unordered_set<Value, ElementIdentity, ElementIdentity>;

/// Returns whether argument `whole` contains all (or any) elements of the other. NULL never
/// matches.
template <std::size_t whole, bool wants_all>
Value has_elements(Call& call) {
    ElementSet known;
    for (Value& element : leaves(call, whole))
        if (!element.IsNull()) known.insert(comparable_value(std::move(element)));
    for (const Value& element : leaves(call, 1 - whole))
        if ((!element.IsNull() && known.contains(comparable_value(element))) != wants_all)
            return Value::BOOLEAN(!wants_all);
    return Value::BOOLEAN(wants_all);
}

/// Removes the JSONB duplicates that array_agg(DISTINCT) misses, such as 1 and 1.0.
Value distinct_elements(Call& call) {
    ElementSet seen;
    ArrayElements kept;
    for (Value& element : array_elements(call, 0))
        if (element.IsNull() || seen.insert(comparable_value(element)).second)
            kept.push_back(std::move(element));
    return call.list(std::move(kept));
}

/// width_bucket(operand, thresholds): counts the thresholds that are at most the operand.
Value threshold_bucket(Call& call) {
    const ArrayElements thresholds = array_elements(call, 1);
    if (std::ranges::any_of(thresholds, &Value::IsNull))
        raise(sqlstate::kNullValueNotAllowed, "thresholds array must not contain NULLs");
    const Value operand = comparable_value(call.value(0));
    // A binary search, as in PostgreSQL, so that unsorted thresholds give the same result.
    std::size_t low = 0;
    for (std::size_t high = thresholds.size(); low < high;) {
        const std::size_t middle = (low + high) / 2;
        if (operand < comparable_value(thresholds[middle]))
            high = middle;
        else
            low = middle + 1;
    }
    return count_value(low);
}

/// `subscript(index, container)` uses the container only for its type.
const char* unless_array_subscript(BoundArguments& arguments) {
    const LogicalTypeId container = arguments.back()->return_type.id();
    arguments.pop_back();
    if (container != LogicalTypeId::LIST) return "";
    if (arguments[0]->return_type.IsNumeric())
        cast_argument(arguments[0], duckdb::LogicalType::BIGINT);
    return "pg:subscript";
}

/// unnest() returns the elements of all dimensions.
const char* flatten_dimensions(BoundArguments& arguments) {
    if (is_vector(arguments[0]->return_type))
        raise(sqlstate::kUndefinedFunction, "function unnest(vector) does not exist",
              "Cast the vector to real[].");
    std::size_t count = 0;
    for (const auto* type = &arguments[0]->return_type; is_array_type(*type);
         type = &duckdb::ListType::GetChildType(*type))
        ++count;
    if (count > 2)
        reject("unnest() supports at most two array dimensions", "Use unnest(flatten(array)).");
    return count == 2 ? "flatten" : "";
}

/// DuckDB would slice the text of a type that is stored as a string.
const char* check_sliced_type(BoundArguments& arguments) {
    const duckdb::LogicalType& type = arguments[0]->return_type;
    if (type.id() == LogicalTypeId::VARCHAR && type.HasAlias())
        raise(sqlstate::kDatatypeMismatch, "a " + postgres_name(type) + " value cannot be sliced");
    return "";
}

/// Returns the labels between two bounds. NULL is no bound.
Value labels_between(Call& call) {
    const duckdb::LogicalType& type = call.type(0);
    if (type.id() != LogicalTypeId::ENUM)
        raise(sqlstate::kUndefinedFunction, "enum_range() takes two values of one enum type");
    const auto position = [&](std::size_t i) {
        return static_cast<std::size_t>(duckdb::EnumType::GetPos(type, call.value(i).ToString()));
    };
    const std::size_t end = call.is_null(1) ? duckdb::EnumType::GetSize(type) : position(1) + 1;
    ArrayElements labels;
    for (std::size_t i = call.is_null(0) ? 0 : position(0); i < end; ++i)
        labels.push_back(Value::ENUM(i, type));
    return call.list(std::move(labels));
}

/// IS NULL or IS NOT NULL of a row.
template <bool wants_null>
Value all_fields_are(Call& call) {
    const auto is_wanted = [](const Value& value) { return value.IsNull() == wants_null; };
    const Value row = call.value(0);
    if (row.IsNull() || row.type().id() != LogicalTypeId::STRUCT)
        return Value::BOOLEAN(is_wanted(row));
    return Value::BOOLEAN(std::ranges::all_of(duckdb::StructValue::GetChildren(row), is_wanted));
}

const char* unless_array_or_row(BoundArguments& arguments) {
    const duckdb::LogicalType& type = arguments[0]->return_type;
    // A cast from `char(n)` to another string type must remain visible in the plan.
    if (type == duckdb::LogicalType::VARCHAR && arguments.size() > 1) return "pg:fit_type";
    const bool is_row =
        type.id() == LogicalTypeId::STRUCT &&
        (duckdb::StructType::IsUnnamed(type) || whole_row_columns(*arguments[0]) != nullptr);
    return is_row || (type.id() == LogicalTypeId::LIST && !type.HasAlias()) ? nullptr : "";
}

/// array_append if the array is the first argument, else array_prepend.
template <std::size_t array>
Value with_element(Call& call) {
    ArrayElements all = call.is_null(array) ? ArrayElements() : array_elements(call, array);
    all.insert(array == 0 ? all.end() : all.begin(), call.value(1 - array));
    return call.list(std::move(all));
}

constexpr Builtin kArrayBuiltins[] = {
    {"row_is_null", "any -> bool", all_fields_are<true>, kTakesNull},
    {"row_is_not_null", "any -> bool", all_fields_are<false>, kTakesNull},
    {"unnest_input", "any -> any", nullptr, 0, flatten_dimensions},
    {"slice_input", "any -> any", nullptr, 0, check_sliced_type},
    {"enum_range", "element element -> array", labels_between, kTakesNull},
    {"distinct_elements", "array -> array", distinct_elements, 0,
     [](BoundArguments& arguments) {
         return needs_sort_key(arguments[0]->return_type) ? nullptr : "";
     }},
    // Casts an array to `{1,NULL}` and a row to `(1,)`. The second argument is the target type.
    {"nested_text", "any text? -> text",
     [](Call& call) { return Value(composite_text(call.context(), call.value(0))); }, 0,
     unless_array_or_row},
    {"array_append", "array element -> array", with_element<0>, kTakesNull},
    {"array_prepend", "element array -> array", with_element<1>, kTakesNull},
    {"subscript", "int -> int",
     [](Call& call) { return Value::BIGINT(std::max<std::int64_t>(call.integer(0), 0)); }},
    {"subscript", "any any -> int", nullptr, 0, unless_array_subscript},
    {"array_length", "array int -> int4", length},
    {"array_upper", "array int -> int4", length},
    {"array_lower", "array int -> int4",
     [](Call& call) { return count_or_null(std::min<std::size_t>(size_of_dimension(call), 1)); }},
    {"array_ndims", "array -> int4",
     [](Call& call) { return count_or_null(dimensions(call).size()); }},
    {"array_dims", "array -> text", dimensions_text},
    {"cardinality", "array -> int4",
     [](Call& call) { return count_value(leaves(call, 0).size()); }},
    {"generate_subscripts", "array int bool? -> int4[]", subscripts, kSet},
    {"array_position", "array element int? -> int4", array_position, kTakesNull},
    {"array_positions", "array element -> int4[]",
     [](Call& call) { return call.is_null(0) ? Value() : call.list(positions(call, 1)); },
     kTakesNull},
    {"array_remove", "array element -> array", array_replace, kTakesNull},
    {"array_replace", "array element element -> array", array_replace, kTakesNull},
    {"array_cat", "array array -> array",
     [](Call& call) {
         if (call.is_null(0) || call.is_null(1)) return call.value(call.is_null(0) ? 1 : 0);
         ArrayElements all = array_elements(call, 0);
         for (Value& element : array_elements(call, 1)) all.push_back(std::move(element));
         return call.list(std::move(all));
     },
     kTakesNull},
    {"array_fill", "element int[] -> array", array_fill, kTakesNull},
    {"trim_array", "array int -> array", trim_array},
    {"array_to_string", "array text text? -> text", to_string, kTakesNull},
    {"@>", "array array -> bool", has_elements<0, true>},
    {"<@", "array array -> bool", has_elements<1, true>},
    {"&&", "array array -> bool", has_elements<0, false>},
    {"width_bucket", "element array -> int4", threshold_bucket},
};

}  // namespace

std::span<const Builtin> array_builtins() {
    return kArrayBuiltins;
}

}  // namespace dlog::duck
