/// The columns of a table of RDF triples (CREATE FACTS). Each term is stored in N-Triples syntax:
/// `<iri>`, `_:label`, `"text"`, `"text"@en`, `"5"^^<http://www.w3.org/2001/XMLSchema#integer>`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::schema {

/// Selects triples by the terms in some columns, and names the columns to return.
struct TriplePattern {
    struct Condition {
        std::string column;
        std::string term;
    };
    struct Output {
        std::string column;
        std::string variable;
    };
    std::vector<Condition> conditions;
    std::vector<Output> outputs;
};

/// Returns the character that a backslash followed by `c` stands for, or 0 if the escape is
/// invalid.
constexpr char escaped_character(char c) {
    switch (c) {
        case 't':
            return '\t';
        case 'b':
            return '\b';
        case 'n':
            return '\n';
        case 'r':
            return '\r';
        case 'f':
            return '\f';
        case '"':
        case '\'':
        case '\\':
            return c;
        default:
            return 0;
    }
}

enum class TermKind : std::uint8_t { kIri, kBlank, kLiteral };

/// The components of a term. The string views point into the term's text.
struct TermView {
    TermKind kind = TermKind::kIri;
    /// The IRI, the blank node label, or the literal's lexical form, still escaped.
    std::string_view text;
    /// A literal's datatype IRI. Empty for xsd:string and for language-tagged strings.
    std::string_view datatype = {};
    std::string_view language = {};
};

/// Returns nullopt if the text is not a valid term.
[[nodiscard]] std::optional<TermView> view_term(std::string_view text);

/// Decodes the escape sequences in a literal's lexical form.
[[nodiscard]] std::string unescaped(std::string_view text);
/// Appends a string in N-Triples escaping. Only quotes, backslashes and line breaks are escaped, so
/// that each term has one canonical form.
void append_escaped(std::string& to, std::string_view text);

[[nodiscard]] std::string text_term(std::string_view text);
/// Lowercases `language`, since language tags are case-insensitive (RDF 1.1 §3.3).
[[nodiscard]] std::string language_term(std::string_view text, std::string_view language);
/// Omits the datatype if it is xsd:string.
[[nodiscard]] std::string typed_term(std::string_view text, std::string_view datatype);
/// Returns the canonical N-Triples form in which a term is stored, such as `"a"@en` for `"a"@EN`. A
/// string that is not a term is returned unchanged.
[[nodiscard]] std::string stored_term(std::string_view term);

}  // namespace dlog::schema
