/// RDF terms in N-Triples syntax, which is also their storage format: `<iri>`, `_:label`, `"text"`,
/// `"text"@en`, `"5"^^<http://www.w3.org/2001/XMLSchema#integer>`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::sparql {

inline constexpr std::string_view kXsd = "http://www.w3.org/2001/XMLSchema#";
inline constexpr std::string_view kRdf = "http://www.w3.org/1999/02/22-rdf-syntax-ns#";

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

[[nodiscard]] std::string iri_term(std::string_view iri);
[[nodiscard]] std::string text_term(std::string_view text);
/// Lowercases `language`, since language tags are case-insensitive (RDF 1.1 §3.3).
[[nodiscard]] std::string language_term(std::string_view text, std::string_view language);
/// Omits the datatype if it is xsd:string.
[[nodiscard]] std::string typed_term(std::string_view text, std::string_view datatype);
/// Returns a literal with the XML Schema datatype `name`, such as "integer".
[[nodiscard]] std::string xsd_term(std::string_view text, std::string_view name);

/// Whether all characters are allowed between `<` and `>`.
[[nodiscard]] bool is_iri_text(std::string_view text);
/// Resolves a relative IRI (RFC 3986 §5.2). With an empty base, returns the reference unchanged.
[[nodiscard]] std::string resolve_iri(std::string_view base, std::string_view reference);

}  // namespace dlog::sparql
