/// The values that expressions compute with, as they are read from terms.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sparql/decimal.h"

namespace dlog::sparql {

/// The numbers stand in the order in which one kind is promoted to the next (SPARQL §17.3).
enum class ValueKind : std::uint8_t {
    kError,  ///< also what a variable without a value gives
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
    kOther,  ///< a literal of another type, or one whose text does not fit its type
};

/// Dates keep their text, which `parse_moment` reads.
struct Value {
    ValueKind kind = ValueKind::kError;
    /// The term that the value was read from. `text` and `tag` are empty then.
    std::string_view source = {};
    /// The IRI, the label, or the literal's text. Empty for booleans and numbers.
    std::string text = {};
    /// The language, or the type of kOther.
    std::string tag = {};
    std::int64_t integer = 0;  ///< also of kBoolean
    Decimal decimal = {};
    double number = 0;  ///< of kFloat and kDouble

    [[nodiscard]] bool is_error() const { return kind == ValueKind::kError; }
    [[nodiscard]] bool is_number() const {
        return kind >= ValueKind::kInteger && kind <= ValueKind::kDouble;
    }
    [[nodiscard]] bool is_literal() const { return kind >= ValueKind::kText; }
    [[nodiscard]] bool is_text() const {
        return kind == ValueKind::kText || kind == ValueKind::kLanguageText;
    }
};

/// kError if the text is no term. The value points into it.
[[nodiscard]] Value read_value(std::string_view term);
/// A literal of this type: of kind kOther if the text does not fit.
[[nodiscard]] Value typed_value(std::string text, std::string_view datatype);

[[nodiscard]] Value text_value(std::string text);
[[nodiscard]] Value language_value(std::string text, std::string_view language);
[[nodiscard]] Value iri_value(std::string iri);
[[nodiscard]] Value boolean_value(bool value);
[[nodiscard]] Value integer_value(std::int64_t value);
[[nodiscard]] Value decimal_value(Decimal value);
[[nodiscard]] Value double_value(double value, ValueKind kind = ValueKind::kDouble);

/// The text that STR() returns.
[[nodiscard]] std::string lexical_text(const Value& value);
/// In lower case; empty if there is none.
[[nodiscard]] std::string language_of(const Value& value);
/// The IRI of a literal's type.
[[nodiscard]] std::string datatype_of(const Value& value);
[[nodiscard]] std::string term_of(const Value& value);

/// As a double, whatever number it is.
[[nodiscard]] double number_of(const Value& value);
/// The value must be an integer or a decimal.
[[nodiscard]] Decimal decimal_of(const Value& value);
/// The text of a double as XPath casts it to a string: "1.5", "1.0E10", "INF".
[[nodiscard]] std::string double_text(double value);

/// The effective boolean value (SPARQL §17.2.2); nothing for an error.
[[nodiscard]] std::optional<bool> truth_of(const Value& value);

}  // namespace dlog::sparql
