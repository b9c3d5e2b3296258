/// RDF terms as N-Triples writes them, which is also how facts are stored: `<iri>`, `_:label`,
/// `"text"`, `"text"@en`, `"5"^^<http://www.w3.org/2001/XMLSchema#integer>`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::sparql {

inline constexpr std::string_view kXsd = "http://www.w3.org/2001/XMLSchema#";
inline constexpr std::string_view kRdf = "http://www.w3.org/1999/02/22-rdf-syntax-ns#";

enum class TermKind : std::uint8_t { kIri, kBlank, kLiteral };

/// A term taken apart. The views point into its text.
struct TermView {
    TermKind kind = TermKind::kIri;
    /// The IRI, the blank node's label, or the literal's text with its escapes.
    std::string_view text;
    /// The IRI of a literal's type. Empty for a plain text (xsd:string) and one in a language.
    std::string_view datatype = {};
    std::string_view language = {};
};

/// Returns nothing if the text is no term.
[[nodiscard]] std::optional<TermView> view_term(std::string_view text);

/// Resolves the escapes of a literal's text.
[[nodiscard]] std::string unescaped(std::string_view text);
/// Appends a text as N-Triples has it between quotes: only quotes, backslashes and ends of lines
/// are escaped, so that each term has one spelling.
void append_escaped(std::string& to, std::string_view text);

[[nodiscard]] std::string iri_term(std::string_view iri);
[[nodiscard]] std::string text_term(std::string_view text);
/// `language` becomes lower case: RDF 1.1 §3.3 lets tags differ in case only.
[[nodiscard]] std::string language_term(std::string_view text, std::string_view language);
/// xsd:string is left out.
[[nodiscard]] std::string typed_term(std::string_view text, std::string_view datatype);
/// With a type of XML Schema, such as "integer".
[[nodiscard]] std::string xsd_term(std::string_view text, std::string_view name);

/// Whether the text may stand between `<` and `>`.
[[nodiscard]] bool is_iri_text(std::string_view text);
/// RFC 3986 §5.2. Without a base the reference stays as it is.
[[nodiscard]] std::string resolve_iri(std::string_view base, std::string_view reference);

}  // namespace dlog::sparql
