/// An error in a SPARQL query or an RDF document.
#pragma once

#include <cstddef>
#include <expected>
#include <string>

namespace dlog::sparql {

struct Error {
    /// Byte offset of the error in the input.
    std::size_t at = 0;
    std::string message;
};
template <class T>
using Result = std::expected<T, Error>;

}  // namespace dlog::sparql
