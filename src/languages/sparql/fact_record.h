/// Facts as the records of their topic: the primary key as a JSON array, the row as a JSON object.
#pragma once

#include <string>
#include <string_view>

#include "sparql/rdf_reader.h"

namespace dlog::sparql {

/// Returns the one spelling under which facts have a term, of the several that N-Triples allows:
/// `"a"@en` for `"a"@EN`. A text that is no term stays as it is.
[[nodiscard]] std::string stored_term(std::string_view term);

/// The key has the engine's spelling, since another text would be another key.
[[nodiscard]] std::string record_key(const Fact& fact);
/// `author` is who states the fact, `source` where it comes from; an empty one is left out.
[[nodiscard]] std::string record_value(const Fact& fact, std::string_view author,
                                       std::string_view source);

}  // namespace dlog::sparql
