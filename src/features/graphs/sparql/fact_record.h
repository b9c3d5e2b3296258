/// Encodes RDF triples as topic records: the key is a JSON array of the primary key, and the value
/// is the row as a JSON object.
#pragma once

#include <string>
#include <string_view>

#include "graphs/sparql/rdf_reader.h"

namespace dlog::sparql {

/// The key must match the engine's encoding byte for byte, or it would identify a different row.
[[nodiscard]] std::string record_key(const Fact& fact);
/// `author` is the user who asserts the triple, and `source` is its provenance. Each is omitted if
/// empty.
[[nodiscard]] std::string record_value(const Fact& fact, std::string_view author,
                                       std::string_view source);

}  // namespace dlog::sparql
