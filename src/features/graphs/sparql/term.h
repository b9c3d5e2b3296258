/// IRIs, and the RDF terms that `schema/triples.h` defines.
#pragma once

#include <string>
#include <string_view>

#include "schema/triples.h"

namespace dlog::sparql {

using schema::TermKind, schema::TermView, schema::view_term, schema::unescaped,
    schema::append_escaped, schema::text_term, schema::language_term, schema::typed_term;

inline constexpr std::string_view kXsd = "http://www.w3.org/2001/XMLSchema#";
inline constexpr std::string_view kRdf = "http://www.w3.org/1999/02/22-rdf-syntax-ns#";

[[nodiscard]] std::string iri_term(std::string_view iri);
/// Returns a literal with the XML Schema datatype `name`, such as "integer".
[[nodiscard]] std::string xsd_term(std::string_view text, std::string_view name);

/// Whether all characters are allowed between `<` and `>`.
[[nodiscard]] bool is_iri_text(std::string_view text);
/// Resolves a relative IRI (RFC 3986 §5.2). With an empty base, returns the reference unchanged.
[[nodiscard]] std::string resolve_iri(std::string_view base, std::string_view reference);

}  // namespace dlog::sparql
