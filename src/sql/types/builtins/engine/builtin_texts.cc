/// String, binary string and pattern matching functions (PostgreSQL 15 §9.4 to §9.7).
#include <algorithm>
#include <utility>

#include <duckdb/common/vector_operations/unary_executor.hpp>

#include "base/bytes.h"
#include "base/sqlstate.h"
#include "base/utf8.h"
#include "builtins/engine/builtin.h"
#include "builtins/regexp.h"
#include "builtins/texts.h"
#include "crypto/digest/named_hash.h"
#include "duck/memory_limit.h"
#include "duck/vectors.h"
#include "merkle/blake3.h"
#include "pgtypes/calendar.h"
#include "pgtypes/numbers.h"

namespace dlog::duck {
namespace {

using builtins::Regexp;
using builtins::Unit;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Value;

/// Returns the string as `text` or `bytea`, according to the function's result type.
Value string_value(const Call& call, std::string_view string) {
    if (call.result_type().id() == LogicalTypeId::BLOB) return Value::BLOB_RAW(std::string(string));
    return Value(std::string(string));
}

template <class Texts>
Value text_list(const Call& call, const Texts& texts) {
    duckdb::vector<Value> values;
    for (const auto& text : texts) values.emplace_back(std::string(text));
    return call.list(std::move(values));
}

// ---- Strings

Value format(Call& call) {
    if (call.is_null(0)) return Value();
    std::vector<builtins::OptionalText> values;
    for (std::size_t i = 1; i < call.size(); ++i) values.push_back(call.printed(i));
    return text_value(builtins::format(call.text(0), values, fits_value_limit));
}

Value join_arguments(const Call& call, std::size_t first, std::string_view separator) {
    std::string text;
    bool is_first = true;
    for (std::size_t i = first; i < call.size(); ++i) {
        const auto part = call.printed(i);
        if (part) text.append(std::exchange(is_first, false) ? "" : separator).append(*part);
        check_value_size(text.size());
    }
    return Value(std::move(text));
}

/// DuckDB formats strings and integers as PostgreSQL does, and is faster.
bool are_plain(const BoundArguments& arguments) {
    return std::ranges::all_of(arguments, [](const auto& argument) {
        return argument->return_type == LogicalType::VARCHAR || argument->return_type.IsIntegral();
    });
}

Unit string_unit_of(const Call& call) {
    return call.type(0).id() == LogicalTypeId::BLOB ? Unit::kByte : Unit::kCharacter;
}

Value text_substring(Call& call) {
    return string_value(
        call, value_or_raise(builtins::substring(call.text(0), string_unit_of(call),
                                                 call.integer(1), call.optional_integer(2))));
}

/// DuckDB's substring() differs from PostgreSQL's only for arguments below 1.
const char* if_positive(BoundArguments& arguments) {
    for (std::size_t i = 1; i < arguments.size(); ++i) {
        if (arguments[i]->GetExpressionClass() != duckdb::ExpressionClass::BOUND_CONSTANT ||
            arguments[i]->return_type != LogicalType::INTEGER)
            return nullptr;
        const Value& number = arguments[i]->Cast<duckdb::BoundConstantExpression>().value;
        if (number.IsNull() || number.GetValue<std::int32_t>() < 1) return nullptr;
    }
    return "substring";
}

Value overlay(Call& call) {
    return string_value(
        call, value_or_raise(builtins::overlay(call.text(0), string_unit_of(call), call.text(1),
                                               call.integer(2), call.optional_integer(3))));
}

Value split(Call& call) {
    if (call.is_null(0)) return Value();
    const auto delimiter = call.is_null(1) ? std::nullopt : std::optional(call.text(1));
    duckdb::vector<Value> values;
    for (const std::string_view part :
         value_or_raise(builtins::split(call.text(0), delimiter, fits_value_limit)))
        values.push_back(!call.is_null(2) && part == call.text(2) ? Value() : text_value(part));
    return call.list(std::move(values));
}

Value quote_nullable(Call& call) {
    const auto text = call.printed(0);
    if (!text) return Value("NULL");
    // PostgreSQL casts the value to text, which prints a boolean as `true` or `false`.
    if (call.type(0).id() == LogicalTypeId::BOOLEAN)
        return Value(*text == "t" ? "'true'" : "'false'");
    return Value(builtins::quote_literal(*text));
}

// ---- Bytes

template <digest::NamedHash hash>
Value hashed(Call& call) {
    const auto bytes = digest::hash_of(hash, as_bytes(call.text(0)));
    if (!bytes) reject("this hash algorithm is disabled on the system");
    return Value::BLOB(bytes->data(), bytes->size());
}

Value blake3_hashed(Call& call) {
    const merkle::Hash hash = merkle::blake3(as_bytes(call.text(0)));
    return Value::BLOB(hash.data(), hash.size());
}

/// Returns the second argument, which must be less than `size`.
std::size_t checked_index(const Call& call, std::size_t size) {
    const std::int64_t last = static_cast<std::int64_t>(size) - 1;
    if (call.integer(1) < 0 || call.integer(1) > last)
        raise(sqlstate::kArraySubscriptError, "index " + std::to_string(call.integer(1)) +
                                                  " out of valid range, 0.." +
                                                  std::to_string(last));
    return static_cast<std::size_t>(call.integer(1));
}

Value set_byte(Call& call) {
    std::string bytes(call.text(0));
    bytes[checked_index(call, bytes.size())] = static_cast<char>(call.integer(2));
    return Value::BLOB_RAW(bytes);
}

/// get_bit, or set_bit if there is a third argument. The lowest bit of a byte is its first.
Value access_bit(Call& call) {
    std::string bytes(call.text(0));
    const std::size_t index = checked_index(call, bytes.size() * 8);
    char& byte = bytes[index / 8];
    const int mask = 1 << index % 8;
    if (call.size() == 2) return count_value((byte & mask) != 0 ? 1 : 0);
    if (call.integer(2) != 0 && call.integer(2) != 1)
        raise(sqlstate::kInvalidParameterValue, "new bit must be 0 or 1");
    byte = static_cast<char>(call.integer(2) == 1 ? byte | mask : byte & ~mask);
    return Value::BLOB_RAW(bytes);
}

template <bool trims_start, bool trims_end>
Value trim_bytes(Call& call) {
    std::string_view bytes = call.text(0);
    if (trims_end) bytes = bytes.substr(0, bytes.find_last_not_of(call.text(1)) + 1);
    if (trims_start)
        bytes.remove_prefix(std::min(bytes.find_first_not_of(call.text(1)), bytes.size()));
    return string_value(call, bytes);
}

Value byte_count(Call& call) {
    return count_value(call.text(0).size());
}

// ---- Patterns

/// DuckDB's LIKE has no escape character by default, but can be served by an index.
template <std::size_t kind>
const char* like(BoundArguments& arguments) {
    constexpr const char* kPlain[] = {"~~", "!~~", "~~*", "!~~*"};
    constexpr const char* kEscaping[] = {"like_escape", "not_like_escape", "ilike_escape",
                                         "not_ilike_escape"};
    const std::string* const pattern = literal_in(*arguments[1]);
    if (pattern != nullptr && !pattern->contains('\\')) return kPlain[kind];
    arguments.push_back(duckdb::make_uniq<duckdb::BoundConstantExpression>(Value("\\")));
    return kEscaping[kind];
}

template <bool ignores_case, bool is_negated>
Value matches_regexp(Call& call) {
    const Regexp& regexp = call.regexp(call.text(1), ignores_case ? "i" : "");
    return Value::BOOLEAN(regexp.is_in(call.text(0)) != is_negated);
}

/// The pattern is the second argument. `flags` is the index of the flags argument; g is rejected.
const Regexp& single_regexp(Call& call, std::size_t flags) {
    const Regexp& regexp = call.regexp(call.text(1), call.text_or(flags, ""));
    if (regexp.is_global())
        raise(sqlstate::kInvalidParameterValue,
              "the function does not support the \"global\" option");
    return regexp;
}

std::int64_t at_least(const Call& call, std::size_t place, std::int64_t least, const char* name) {
    const std::int64_t number = call.optional_integer(place).value_or(least);
    if (number < least)
        raise(
            sqlstate::kInvalidParameterValue,
            "invalid value for parameter \"" + std::string(name) + "\": " + std::to_string(number));
    return number;
}

/// Converts the start position in argument `place` to a byte offset.
std::size_t start_of(const Call& call, std::size_t place) {
    const auto before = static_cast<std::size_t>(at_least(call, place, 1, "start") - 1);
    const std::string_view text = call.text(0);
    return before > count_characters(text) ? text.size() + 1 : character_position(text, before);
}

Value group_value(std::string_view group) {
    return group.data() == nullptr ? Value(LogicalType::VARCHAR) : text_value(group);
}

/// Returns the capture groups, or the whole match if there are none.
Value groups_of(const Regexp::Match& match) {
    duckdb::vector<Value> groups;
    std::size_t bytes = 0;
    for (std::size_t i = match.size() > 1 ? 1 : 0; i < match.size(); ++i) {
        check_value_size(bytes += match[i].size());
        groups.push_back(group_value(match[i]));
    }
    return Value::LIST(LogicalType::VARCHAR, std::move(groups));
}

Value first_match(Call& call) {
    std::size_t from = 0;
    const auto match = single_regexp(call, 2).next(call.text(0), from);
    return match ? groups_of(*match) : Value();
}

Value all_matches(Call& call) {
    const Regexp& regexp = call.regexp(call.text(1), call.text_or(2, ""));
    duckdb::vector<Value> all;
    std::size_t bytes = 0;
    for (std::size_t from = 0; const auto match = regexp.next(call.text(0), from);) {
        check_value_size(bytes += match->size() * (builtins::kElementBytes + (*match)[0].size()));
        all.push_back(groups_of(*match));
        if (!regexp.is_global()) break;
    }
    return call.list(std::move(all));
}

Value count_matches(Call& call) {
    const Regexp& regexp = single_regexp(call, 3);
    std::size_t count = 0;
    for (std::size_t from = start_of(call, 2); regexp.next(call.text(0), from);) ++count;
    return count_value(count);
}

/// For regexp_substr and regexp_instr. The group number is the argument after the flags.
std::string_view find_group(Call& call, std::size_t flags) {
    std::size_t from = start_of(call, 2);
    const std::int64_t number = at_least(call, 3, 1, "n");
    auto group = static_cast<std::size_t>(at_least(call, flags + 1, 0, "subexpr"));
    const Regexp& regexp = single_regexp(call, flags);
    for (std::int64_t count = 1; const auto match = regexp.next(call.text(0), from); ++count) {
        if (count < number) continue;
        if (group == 1 && match->size() == 1) group = 0;
        return group < match->size() ? (*match)[group] : std::string_view();
    }
    return {};
}

Value position_of_match(Call& call) {
    const std::int64_t wants_end = at_least(call, 4, 0, "endoption");
    if (wants_end > 1) raise(sqlstate::kInvalidParameterValue, "\"endoption\" must be 0 or 1");
    const std::string_view group = find_group(call, 5);
    if (group.data() == nullptr) return count_value(0);
    return count_value(
        1 + count_characters({call.text(0).data(), wants_end == 1 ? group.end() : group.begin()}));
}

Value regexp_replace(Call& call) {
    const bool has_flags =
        call.type(call.size() - 1).id() == LogicalTypeId::VARCHAR && call.size() > 3;
    const bool has_start = call.size() > (has_flags ? 4 : 3);
    const Regexp& regexp = call.regexp(call.text(1), has_flags ? call.text(call.size() - 1) : "");
    const std::int64_t number = call.size() > 4      ? at_least(call, 4, 0, "n")
                                : regexp.is_global() ? 0
                                                     : 1;
    return text_value(regexp.replace(call.text(0), call.text(2), has_start ? start_of(call, 3) : 0,
                                     number, fits_value_limit));
}

Value split_by_pattern(Call& call) {
    return text_list(call,
                     value_or_raise(single_regexp(call, 2).split(call.text(0), fits_value_limit)));
}

/// Returns the first capture group, or the whole match if there is none.
Value matching_part(Call& call, std::string_view pattern) {
    std::size_t from = 0;
    const auto match = call.regexp(pattern, "").next(call.text(0), from);
    return match ? group_value((*match)[match->size() > 1 ? 1 : 0]) : Value();
}

/// Converts the SIMILAR TO pattern in argument `place` to a regexp. The next argument is the
/// escape.
std::string similar_at(const Call& call, std::size_t place) {
    return value_or_raise(
        builtins::similar_to_regexp(call.text(place), call.text_or(place + 1, "\\")));
}

/// Runs a function that returns text, without a `Value` for each row.
template <auto kCompute>
void compute_texts(duckdb::DataChunk& input, duckdb::ExpressionState& state,
                   duckdb::Vector& result) {
    Call call(input, state, result.GetType());
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    fill(input, result, [&](std::size_t row) {
        if (state.HasContext() && call.context().IsInterrupted())
            throw duckdb::InterruptException();
        call.move_to(row);
        for (std::size_t i = 0; i < call.size(); ++i)
            if (call.is_null(i)) return false;
        set_text(result, row, kCompute(call));
        return true;
    });
}

std::string_view delimited_field(const Call& call) {
    return value_or_raise(builtins::split_part(call.text(0), call.text(1), call.integer(2)));
}

std::string reversed_text(const Call& call) {
    return builtins::reverse(call.text(0));
}

std::string printed_argument(const Call& call) {
    return *call.printed(0);
}

template <class T, class Print>
void print_cells(duckdb::DataChunk& input, duckdb::Vector& result, const Print& print) {
    duckdb::UnaryExecutor::Execute<T, duckdb::string_t>(
        input.data[0], result, input.size(), [&](T cell) {
            char text[pgtypes::kPrintedBytesMax];
            const auto size = static_cast<std::size_t>(print(text, cell) - text);
            return duckdb::StringVector::AddString(result, text, size);
        });
}

void output_texts(duckdb::DataChunk& input, duckdb::ExpressionState& state,
                  duckdb::Vector& result) {
    const LogicalTypeId type = input.data[0].GetType().id();
    const bool has_zone = type == LogicalTypeId::TIMESTAMP_TZ;
    const pgtypes::Style style{.zone = has_zone ? zone_of(state.GetContext()) : nullptr};
    if (has_zone || type == LogicalTypeId::TIMESTAMP)
        return print_cells<std::int64_t>(input, result, [&](char* at, std::int64_t micros) {
            return pgtypes::print_timestamp(at, micros, has_zone, style);
        });
    if (type == LogicalTypeId::DATE)
        return print_cells<std::int32_t>(input, result, [&](char* at, std::int32_t days) {
            return pgtypes::print_date(at, days, style);
        });
    if (type == LogicalTypeId::DOUBLE)
        return print_cells<double>(input, result, [](char* at, double number) {
            return pgtypes::print_float(at, number);
        });
    compute_texts<printed_argument>(input, state, result);
}

constexpr Builtin kTextBuiltins[] = {
    {"format", "text any... -> text", format, kTakesNull},
    {"concat", "any any... -> text", [](Call& call) { return join_arguments(call, 0, ""); },
     kTakesNull,
     [](BoundArguments& arguments) { return are_plain(arguments) ? "concat" : nullptr; }},
    {"concat_ws", "text any any... -> text",
     [](Call& call) { return call.is_null(0) ? Value() : join_arguments(call, 1, call.text(0)); },
     kTakesNull,
     [](BoundArguments& arguments) { return are_plain(arguments) ? "concat_ws" : nullptr; }},
    {"quote_ident", "text -> text",
     [](Call& call) { return Value(builtins::quote_ident(call.text(0))); }},
    {"quote_literal", "any -> text", quote_nullable},
    {"quote_nullable", "any -> text", quote_nullable, kTakesNull},
    {"parse_ident", "text bool? -> text[]",
     [](Call& call) {
         return text_list(
             call, value_or_raise(builtins::parse_ident(call.text(0), call.truth_or(1, true))));
     }},
    // `postgres_sql` passes the string twice: in uppercase and in lowercase.
    {"initcap", "text text -> text",
     [](Call& call) { return Value(builtins::initcap(call.text(0), call.text(1))); }},
    {"substring", "text int int? -> text", text_substring, 0, if_positive},
    {"substring", "bytea int int? -> bytea", text_substring},
    {"substring", "text text -> text",
     [](Call& call) { return matching_part(call, call.text(1)); }},
    {"substring", "text text text -> text",
     [](Call& call) { return matching_part(call, similar_at(call, 1)); }},
    {"substr", "text int int? -> text", text_substring, 0, if_positive},
    {"substr", "bytea int int? -> bytea", text_substring},
    {"overlay", "text text int int? -> text", overlay},
    {"overlay", "bytea bytea int int? -> bytea", overlay},
    {"split_part", "text text int -> text", nullptr, 0, nullptr, compute_texts<delimited_field>},
    {"reverse", "text -> text", nullptr, 0, nullptr, compute_texts<reversed_text>},
    // `correct_text_casts` replaces casts to text by calls of this function.
    {"output_text", "any -> text", nullptr, 0, nullptr, output_texts},
    {"string_to_array", "text text text? -> text[]", split, kTakesNull},
    {"string_to_table", "text text text? -> text[]", split, kTakesNull | kSet},
    {"length", "text -> int4", nullptr, 0, [](BoundArguments& /*arguments*/) { return "length"; }},
    {"length", "bytea -> int4", byte_count},
    {"octet_length", "text -> int4", byte_count},
    {"encode", "bytea text -> text",
     [](Call& call) { return text_value(builtins::encode(call.text(0), call.text(1))); }},
    {"decode", "text text -> bytea",
     [](Call& call) {
         return string_value(call, value_or_raise(builtins::decode(call.text(0), call.text(1))));
     }},
    {"convert_from", "bytea text -> text",
     [](Call& call) { return text_value(builtins::convert_from(call.text(0), call.text(1))); }},
    {"convert_to", "text text -> bytea",
     [](Call& call) {
         return string_value(call,
                             value_or_raise(builtins::convert_to(call.text(0), call.text(1))));
     }},
    {"sha256", "bytea -> bytea", hashed<digest::NamedHash::kSha256>},
    {"sha384", "bytea -> bytea", hashed<digest::NamedHash::kSha384>},
    {"sha512", "bytea -> bytea", hashed<digest::NamedHash::kSha512>},
    {"blake3", "text -> bytea", blake3_hashed},
    {"blake3", "bytea -> bytea", blake3_hashed},
    {"get_byte", "bytea int -> int4",
     [](Call& call) {
         const std::string_view bytes = call.text(0);
         return count_value(static_cast<std::uint8_t>(bytes[checked_index(call, bytes.size())]));
     }},
    {"set_byte", "bytea int int -> bytea", set_byte},
    {"get_bit", "bytea int -> int4", access_bit},
    {"set_bit", "bytea int int -> bytea", access_bit},
    {"trim", "text text -> text", nullptr, 0, [](BoundArguments& /*arguments*/) { return "trim"; }},
    {"ltrim", "text text -> text", nullptr, 0,
     [](BoundArguments& /*arguments*/) { return "ltrim"; }},
    {"rtrim", "text text -> text", nullptr, 0,
     [](BoundArguments& /*arguments*/) { return "rtrim"; }},
    {"trim", "bytea bytea -> bytea", trim_bytes<true, true>},
    {"ltrim", "bytea bytea -> bytea", trim_bytes<true, false>},
    {"rtrim", "bytea bytea -> bytea", trim_bytes<false, true>},
    {"~~", "text text -> bool", nullptr, 0, like<0>},
    {"!~~", "text text -> bool", nullptr, 0, like<1>},
    {"~~*", "text text -> bool", nullptr, 0, like<2>},
    {"!~~*", "text text -> bool", nullptr, 0, like<3>},
    {"~", "text text -> bool", matches_regexp<false, false>},
    {"!~", "text text -> bool", matches_regexp<false, true>},
    {"~*", "text text -> bool", matches_regexp<true, false>},
    {"!~*", "text text -> bool", matches_regexp<true, true>},
    {"similar_to_escape", "text text? -> text",
     [](Call& call) { return Value(similar_at(call, 0)); }},
    {"regexp_like", "text text text? -> bool",
     [](Call& call) { return Value::BOOLEAN(single_regexp(call, 2).is_in(call.text(0))); }},
    {"regexp_match", "text text text? -> text[]", first_match},
    {"regexp_matches", "text text text? -> text[][]", all_matches, kSet},
    {"regexp_count", "text text int? text? -> int4", count_matches},
    {"regexp_substr", "text text int? int? text? int? -> text",
     [](Call& call) { return group_value(find_group(call, 4)); }},
    {"regexp_instr", "text text int? int? int? text? int? -> int4", position_of_match},
    {"regexp_replace", "text text text text? -> text", regexp_replace},
    {"regexp_replace", "text text text int int? text? -> text", regexp_replace},
    {"regexp_split_to_array", "text text text? -> text[]", split_by_pattern},
    {"regexp_split_to_table", "text text text? -> text[]", split_by_pattern, kSet},
};

}  // namespace

std::span<const Builtin> text_builtins() {
    return kTextBuiltins;
}

}  // namespace dlog::duck
