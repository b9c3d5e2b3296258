/// Which characters SPARQL has where.
#pragma once

namespace dlog::sparql {

constexpr bool is_digit(char c) {
    return c >= '0' && c <= '9';
}
constexpr bool is_letter(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}
constexpr bool is_blank(char c) {
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

/// The character that `c` stands for behind a backslash; 0 if there is no such escape.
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
