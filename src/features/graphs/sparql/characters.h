/// Character classes of the SPARQL grammar.
#pragma once

namespace dlog::sparql {

constexpr bool is_blank(char c) {
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

}  // namespace dlog::sparql
