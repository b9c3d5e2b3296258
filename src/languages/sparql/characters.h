/// Character classes and escapes of the SPARQL grammar.
#pragma once

namespace dlog::sparql {

constexpr bool is_blank(char c) {
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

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

}  // namespace dlog::sparql
