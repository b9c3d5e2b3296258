// SPARQL's functions and casts (§17.4, §17.5), and arithmetic (§17.3).
#include <algorithm>
#include <cmath>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/trim.h"
#include "base/utf8.h"
#include "crypto/digest/hash.h"
#include "crypto/digest/named_hash.h"
#include "graphs/sparql/characters.h"
#include "graphs/sparql/date_time.h"
#include "graphs/sparql/evaluator.h"
#include "graphs/sparql/term.h"
#include "strings/unicode/text.h"

namespace dlog::sparql {

namespace {

using Arguments = std::span<const Value>;

/// Returns a string literal with the language tag of `model`, if it has one.
Value text_like(const Value& model, std::string text) {
    if (model.kind != ValueKind::kLanguageText) return text_value(std::move(text));
    return language_value(std::move(text), language_of(model));
}

/// Whether two string arguments are compatible for a substring search (§17.4.3.1.2).
bool are_compatible(const Value& text, const Value& part) {
    if (!text.is_text() || !part.is_text()) return false;
    return part.kind == ValueKind::kText || language_of(part) == language_of(text);
}

/// Returns 32 random hex digits, for blank node labels and UUIDs.
std::string random_hex(Environment& environment) {
    const std::string half = hex(environment.random(), 16);
    return half + hex(environment.random(), 16);
}

/// RFC 9562 §5.4.
std::string random_uuid(Environment& environment) {
    std::string digits = random_hex(environment);
    digits[12] = '4';
    digits[16] = "89ab"[environment.random() & 3U];
    for (const std::size_t at : {20U, 16U, 12U, 8U}) digits.insert(at, 1, '-');
    return digits;
}

/// RFC 4647 §3.3.1.
bool is_in_range(std::string_view language, std::string_view range) {
    if (range == "*") return !language.empty();
    if (!equal_ignoring_case(language.substr(0, range.size()), range)) return false;
    return language.size() == range.size() || language[range.size()] == '-';
}

/// XPath's fn:substring counts from 1 and rounds.
Value substring(Arguments arguments) {
    if (!arguments[0].is_text() || !arguments[1].is_number()) return {};
    const std::string text = lexical_text(arguments[0]);
    const auto size = static_cast<double>(count_characters(text));
    const double first = std::floor(number_of(arguments[1]) + 0.5);
    double end = size + 1;
    if (arguments.size() > 2) {
        if (!arguments[2].is_number()) return {};
        end = std::min(end, first + std::floor(number_of(arguments[2]) + 0.5));
    }
    const double begin = std::max(first, 1.0);
    // Also false if one of them is NaN.
    if (!(begin < end)) return text_like(arguments[0], {});
    const std::string_view rest = std::string_view(text).substr(
        character_position(text, static_cast<std::size_t>(begin) - 1));
    const std::size_t size_of_part =
        character_position(rest, static_cast<std::size_t>(end - begin));
    return text_like(arguments[0], std::string(rest.substr(0, size_of_part)));
}

Value look_for(Function function, const Value& text, const Value& part) {
    if (!are_compatible(text, part)) return {};
    const std::string whole = lexical_text(text);
    const std::string wanted = lexical_text(part);
    const std::size_t at = whole.find(wanted);
    switch (function) {
        case Function::kContains:
            return boolean_value(at != std::string::npos);
        case Function::kStrStarts:
            return boolean_value(whole.starts_with(wanted));
        case Function::kStrEnds:
            return boolean_value(whole.ends_with(wanted));
        default:
            break;
    }
    if (at == std::string::npos) return text_value({});
    return text_like(text, function == Function::kStrBefore ? whole.substr(0, at)
                                                            : whole.substr(at + wanted.size()));
}

Value concatenate(Arguments arguments) {
    std::string text;
    bool is_one_language = !arguments.empty();
    for (const Value& argument : arguments) {
        if (!argument.is_text()) return {};
        is_one_language = is_one_language && argument.kind == arguments[0].kind &&
                          language_of(argument) == language_of(arguments[0]);
        text += lexical_text(argument);
    }
    return is_one_language ? text_like(arguments[0], std::move(text)) : text_value(std::move(text));
}

/// Returns an error value if the system's crypto policy disables the hash algorithm.
Value hash_text(Function function, std::string_view text) {
    using digest::NamedHash;
    const NamedHash name = function == Function::kMd5      ? NamedHash::kMd5
                           : function == Function::kSha1   ? NamedHash::kSha1
                           : function == Function::kSha256 ? NamedHash::kSha256
                           : function == Function::kSha384 ? NamedHash::kSha384
                                                           : NamedHash::kSha512;
    const auto hash = digest::hash_of(name, as_bytes(text));
    return hash ? text_value(hex(*hash)) : Value();
}

Value change_text(Function function, const Value& value) {
    if (!value.is_text()) return {};
    const std::string text = lexical_text(value);
    switch (function) {
        case Function::kStrLen:
            return integer_value(static_cast<std::int64_t>(count_characters(text)));
        case Function::kUcase:
            return text_like(value, unicode::to_upper(text));
        case Function::kLcase:
            return text_like(value, unicode::to_lower(text));
        case Function::kEncodeForUri:
            return text_value(percent_encoded(text));
        default:
            break;
    }
    return value.kind == ValueKind::kText ? hash_text(function, text) : Value();
}

Value round_number(Function function, const Value& value) {
    if (!value.is_number()) return {};
    if (value.kind == ValueKind::kInteger) {
        if (function != Function::kAbs || value.integer >= 0) return integer_value(value.integer);
        return calculate(Operator::kSubtract, integer_value(0), value);
    }
    if (value.kind == ValueKind::kDecimal) {
        const XsdDecimal number = value.decimal;
        const XsdDecimal negative = XsdDecimal().minus(number).value_or(number);
        switch (function) {
            case Function::kAbs:
                return decimal_value(number.is_negative() ? negative : number);
            case Function::kCeil:
                return decimal_value(XsdDecimal().minus(negative.floor()).value_or(number));
            case Function::kFloor:
                return decimal_value(number.floor());
            default: {
                const auto half = XsdDecimal::parse("0.5");
                return decimal_value(number.plus(*half).value_or(number).floor());
            }
        }
    }
    const double number = value.number;
    return double_value(function == Function::kAbs     ? std::abs(number)
                        : function == Function::kCeil  ? std::ceil(number)
                        : function == Function::kFloor ? std::floor(number)
                                                       : std::floor(number + 0.5),
                        value.kind);
}

Value part_of_moment(Function function, const Value& value) {
    const bool is_date = value.kind == ValueKind::kDate;
    if (value.kind != ValueKind::kDateTime && !is_date) return {};
    const auto moment = parse_moment(lexical_text(value), is_date);
    if (!moment) return {};
    switch (function) {
        case Function::kYear:
            return integer_value(moment->year);
        case Function::kMonth:
            return integer_value(moment->month);
        case Function::kDay:
            return integer_value(moment->day);
        case Function::kTz:
            return text_value(zone_text(*moment));
        case Function::kTimezone:
            if (!moment->zone_minutes) return {};
            return typed_value(zone_duration(*moment->zone_minutes),
                               std::string(kXsd) + "dayTimeDuration");
        default:
            break;
    }
    if (is_date) return {};
    if (function == Function::kHours) return integer_value(moment->hour);
    if (function == Function::kMinutes) return integer_value(moment->minute);
    return decimal_value(moment->second);
}

Value make_iri(Arguments arguments) {
    const Value& value = arguments[0];
    if (value.kind == ValueKind::kIri) return value;
    if (value.kind != ValueKind::kText) return {};
    const std::string base = arguments.size() > 1 ? lexical_text(arguments[1]) : std::string();
    std::string iri = resolve_iri(base, lexical_text(value));
    return is_iri_text(iri) ? iri_value(std::move(iri)) : Value();
}

/// Implements BNODE(). Within one solution, equal strings give the same blank node. The second
/// argument identifies the solution.
Value make_blank(Arguments arguments, Environment& environment) {
    constexpr std::size_t kLabelBytes = 16;
    Value node{.kind = ValueKind::kBlank};
    if (arguments.size() < 2) {
        if (!arguments.empty()) return {};
        node.text = "b" + random_hex(environment);
        return node;
    }
    if (arguments[0].kind != ValueKind::kText) return {};
    const std::string whole = lexical_text(arguments[1]) + lexical_text(arguments[0]);
    const digest::Bytes hash = digest::hash_of(digest::Hash::kSha256, as_bytes(whole));
    node.text = "b" + hex(ByteView(hash).first(kLabelBytes));
    return node;
}

Value use_pattern(Function function, Arguments arguments, Environment& environment) {
    const bool is_plain = std::ranges::all_of(arguments.subspan(1), [](const Value& argument) {
        return argument.kind == ValueKind::kText;
    });
    if (!arguments[0].is_text() || !is_plain) return {};
    const std::string text = lexical_text(arguments[0]);
    const std::string pattern = lexical_text(arguments[1]);
    const std::size_t flags_at = function == Function::kRegex ? 2 : 3;
    const std::string flags =
        arguments.size() > flags_at ? lexical_text(arguments[flags_at]) : std::string();
    if (function == Function::kRegex) {
        const auto found = environment.matches(text, pattern, flags);
        return found ? boolean_value(*found) : Value();
    }
    auto replaced = environment.replace(text, pattern, lexical_text(arguments[2]), flags);
    return replaced ? text_like(arguments[0], *std::move(replaced)) : Value();
}

Value describe(Function function, const Value& value) {
    switch (function) {
        case Function::kStr:
            return value.kind == ValueKind::kBlank ? Value() : text_value(lexical_text(value));
        case Function::kLang:
            return value.is_literal() ? text_value(language_of(value)) : Value();
        case Function::kDatatype:
            return value.is_literal() ? iri_value(datatype_of(value)) : Value();
        case Function::kIsIri:
            return boolean_value(value.kind == ValueKind::kIri);
        case Function::kIsBlank:
            return boolean_value(value.kind == ValueKind::kBlank);
        case Function::kIsLiteral:
            return boolean_value(value.is_literal());
        case Function::kIsNumeric:
            return boolean_value(value.is_number());
        default:
            return boolean_value(true);  // BOUND
    }
}

Value tag_text(Function function, const Value& text, const Value& tag) {
    if (text.kind != ValueKind::kText) return {};
    if (function == Function::kStrLang) {
        if (tag.kind != ValueKind::kText || lexical_text(tag).empty()) return {};
        return language_value(lexical_text(text), lexical_text(tag));
    }
    if (tag.kind != ValueKind::kIri) return {};
    return typed_value(lexical_text(text), lexical_text(tag));
}

Value calculate_exactly(Operator op, XsdDecimal a, XsdDecimal b) {
    const auto result = op == Operator::kAdd        ? a.plus(b)
                        : op == Operator::kSubtract ? a.minus(b)
                        : op == Operator::kMultiply ? a.times(b)
                                                    : a.divided_by(b);
    return result ? decimal_value(*result) : Value();
}

Value calculate_whole(Operator op, std::int64_t a, std::int64_t b) {
    std::int64_t result = 0;
    const bool is_too_large = op == Operator::kAdd        ? __builtin_add_overflow(a, b, &result)
                              : op == Operator::kSubtract ? __builtin_sub_overflow(a, b, &result)
                                                          : __builtin_mul_overflow(a, b, &result);
    return is_too_large ? Value() : integer_value(result);
}

Value cast_to_integer(const Value& value) {
    if (value.kind == ValueKind::kDecimal || value.kind >= ValueKind::kFloat) {
        const auto decimal =
            value.kind == ValueKind::kDecimal ? value.decimal : XsdDecimal::from(value.number);
        const auto whole = decimal ? decimal->whole() : std::nullopt;
        return whole ? integer_value(*whole) : Value();
    }
    return integer_value(value.integer);
}

Value cast_number(const Value& value, std::string_view name) {
    if (name == "boolean") return boolean_value(*truth_of(value));
    if (name == "integer") return cast_to_integer(value);
    if (name == "decimal") {
        if (value.kind <= ValueKind::kDecimal) {
            return decimal_value(value.kind == ValueKind::kDecimal ? value.decimal
                                                                   : XsdDecimal(value.integer));
        }
        const auto decimal = XsdDecimal::from(value.number);
        return decimal ? decimal_value(*decimal) : Value();
    }
    const double number =
        value.kind == ValueKind::kBoolean ? static_cast<double>(value.integer) : number_of(value);
    if (name == "double") return double_value(number);
    return name == "float" ? double_value(number, ValueKind::kFloat) : Value();
}

}  // namespace

Value calculate(Operator op, const Value& a, const Value& b) {
    if (!a.is_number() || !b.is_number()) return {};
    const ValueKind kind = std::max(a.kind, b.kind);
    if (kind == ValueKind::kInteger && op != Operator::kDivide) {
        return calculate_whole(op, a.integer, b.integer);
    }
    if (kind <= ValueKind::kDecimal) return calculate_exactly(op, decimal_of(a), decimal_of(b));
    const double first = number_of(a);
    const double second = number_of(b);
    return double_value(op == Operator::kAdd        ? first + second
                        : op == Operator::kSubtract ? first - second
                        : op == Operator::kMultiply ? first * second
                                                    : first / second,
                        kind);
}

Value cast(const Value& value, std::string_view datatype) {
    if (value.is_error() || value.kind == ValueKind::kBlank || !datatype.starts_with(kXsd)) {
        return {};
    }
    const std::string_view name = datatype.substr(kXsd.size());
    if (name == "string") {
        // Numbers and booleans use their canonical form, not their original lexical form.
        Value plain = value;
        const bool is_canonical = value.is_number() || value.kind == ValueKind::kBoolean;
        if (is_canonical) {
            plain.source = {};
            plain.text.clear();
        }
        return text_value(lexical_text(plain));
    }
    if (value.is_number() || value.kind == ValueKind::kBoolean) return cast_number(value, name);
    std::string text(trim(lexical_text(value)));
    if (value.kind == ValueKind::kDateTime && name == "date") {
        const std::size_t time = text.find('T');
        const std::string zone = zone_text(*parse_moment(text, false));
        text = text.substr(0, time) + zone;
    } else if (value.kind == ValueKind::kDate && name == "dateTime") {
        const std::string zone = zone_text(*parse_moment(text, true));
        // "+00:00" becomes "Z".
        const std::size_t zone_size = zone.empty() ? 0 : text.ends_with('Z') ? 1 : 6;
        text = text.substr(0, text.size() - zone_size) + "T00:00:00" + zone;
    } else if (value.kind != ValueKind::kText && datatype_of(value) != datatype) {
        return {};
    }
    Value result = typed_value(std::move(text), datatype);
    if (result.kind == ValueKind::kOther) return {};
    // Drop the lexical form, so that "1" cast to boolean prints as true.
    if (result.is_number() || result.kind == ValueKind::kBoolean) result.text.clear();
    return result;
}

Value call(Function function, std::span<const Value> arguments, Environment& environment) {
    switch (function) {
        case Function::kLangMatches:
            if (arguments[0].kind != ValueKind::kText || arguments[1].kind != ValueKind::kText)
                return {};
            return boolean_value(
                is_in_range(lexical_text(arguments[0]), lexical_text(arguments[1])));
        case Function::kIri:
            return make_iri(arguments);
        case Function::kBnode:
            return make_blank(arguments, environment);
        case Function::kRand:
            return double_value(static_cast<double>(environment.random() >> 11U) * 0x1p-53);
        case Function::kUuid:
            return iri_value("urn:uuid:" + random_uuid(environment));
        case Function::kStrUuid:
            return text_value(random_uuid(environment));
        case Function::kAbs:
        case Function::kCeil:
        case Function::kFloor:
        case Function::kRound:
            return round_number(function, arguments[0]);
        case Function::kConcat:
            return concatenate(arguments);
        case Function::kStrLang:
        case Function::kStrDt:
            return tag_text(function, arguments[0], arguments[1]);
        case Function::kSameTerm:
            return boolean_value(term_of(arguments[0]) == term_of(arguments[1]));
        case Function::kRegex:
        case Function::kReplace:
            return use_pattern(function, arguments, environment);
        case Function::kSubstr:
            return substring(arguments);
        case Function::kNow:  // already replaced with a constant
        case Function::kCoalesce:
        case Function::kIf:
            return {};
        default:
            break;
    }
    if (function >= Function::kContains && function <= Function::kStrAfter) {
        return look_for(function, arguments[0], arguments[1]);
    }
    if (function >= Function::kYear && function <= Function::kTz) {
        return part_of_moment(function, arguments[0]);
    }
    const bool is_of_text =
        (function >= Function::kStrLen && function <= Function::kEncodeForUri) ||
        (function >= Function::kMd5 && function <= Function::kSha512);
    return is_of_text ? change_text(function, arguments[0]) : describe(function, arguments[0]);
}

}  // namespace dlog::sparql
