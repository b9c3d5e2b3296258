/// An error in a text of SPARQL or RDF.
#pragma once

#include <cstddef>
#include <expected>
#include <string>

namespace dlog::sparql {

struct Error {
    /// The byte of the text that cannot stand where it stands.
    std::size_t at = 0;
    std::string message;
};
template <class T>
using Result = std::expected<T, Error>;

}  // namespace dlog::sparql
