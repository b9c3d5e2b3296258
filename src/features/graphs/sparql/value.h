/// The typed values that expressions operate on, parsed from RDF terms.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "graphs/sparql/xsd_decimal.h"

namespace dlog::sparql {

/// The numeric kinds are in type promotion order (SPARQL §17.3).
enum class ValueKind : std::uint8_t {
    kError,  ///< also the value of an unbound variable
    kIri,
    kBlank,
    kText,
    kLanguageText,
    kBoolean,
    kInteger,
    kDecimal,
    kFloat,
    kDouble,
    kDateTime,
    kDate,
    kOther,  ///< a literal of an unknown datatype, or an ill-typed literal
};

/// Dates keep their lexical form, which `parse_moment` parses on demand.
struct Value {
    ValueKind kind = ValueKind::kError;
    /// The term that the value was parsed from. If set, `text` and `tag` are empty.
    std::string_view source = {};
    /// The IRI, the blank node label, or the lexical form. Empty for booleans and numbers.
    std::string text = {};
    /// The language tag, or the datatype for kOther.
    std::string tag = {};
    std::int64_t integer = 0;  ///< also used for kBoolean
    XsdDecimal decimal = {};
    double number = 0;  ///< for kFloat and kDouble

    [[nodiscard]] bool is_error() const { return kind == ValueKind::kError; }
    [[nodiscard]] bool is_number() const {
        return kind >= ValueKind::kInteger && kind <= ValueKind::kDouble;
    }
    [[nodiscard]] bool is_literal() const { return kind >= ValueKind::kText; }
    [[nodiscard]] bool is_text() const {
        return kind == ValueKind::kText || kind == ValueKind::kLanguageText;
    }
};

/// Returns kError if `term` is not a valid term. The result points into `term`.
[[nodiscard]] Value read_value(std::string_view term);
/// Returns a literal of this datatype. Its kind is kOther if the lexical form is invalid.
[[nodiscard]] Value typed_value(std::string text, std::string_view datatype);

[[nodiscard]] Value text_value(std::string text);
[[nodiscard]] Value language_value(std::string text, std::string_view language);
[[nodiscard]] Value iri_value(std::string iri);
[[nodiscard]] Value boolean_value(bool value);
[[nodiscard]] Value integer_value(std::int64_t value);
[[nodiscard]] Value decimal_value(XsdDecimal value);
[[nodiscard]] Value double_value(double value, ValueKind kind = ValueKind::kDouble);

/// Returns the string that STR() yields.
[[nodiscard]] std::string lexical_text(const Value& value);
/// Returns the lowercase language tag, or an empty string if there is none.
[[nodiscard]] std::string language_of(const Value& value);
/// Returns a literal's datatype IRI.
[[nodiscard]] std::string datatype_of(const Value& value);
[[nodiscard]] std::string term_of(const Value& value);

/// Converts any numeric value to double.
[[nodiscard]] double number_of(const Value& value);
/// The value must be an integer or a decimal.
[[nodiscard]] XsdDecimal decimal_of(const Value& value);
/// Formats a double as XPath casts it to a string: "1.5", "1.0E10", "INF".
[[nodiscard]] std::string double_text(double value);

/// Returns the effective boolean value (SPARQL §17.2.2), or nullopt for a type error.
[[nodiscard]] std::optional<bool> truth_of(const Value& value);

}  // namespace dlog::sparql
