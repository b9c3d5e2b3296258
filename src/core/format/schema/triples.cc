#include "schema/triples.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/utf8.h"

namespace dlog::schema {
namespace {

constexpr std::string_view kXsdString = "http://www.w3.org/2001/XMLSchema#string";

}  // namespace

std::optional<TermView> view_term(std::string_view text) {
    if (text.size() < 2) return std::nullopt;
    if (text.front() == '<') {
        if (text.back() != '>') return std::nullopt;
        return TermView{.kind = TermKind::kIri, .text = text.substr(1, text.size() - 2)};
    }
    if (text.front() == '_') {
        if (text[1] != ':' || text.size() == 2) return std::nullopt;
        return TermView{.kind = TermKind::kBlank, .text = text.substr(2)};
    }
    // A language tag or datatype cannot contain a quote, so the last quote closes the literal.
    const std::size_t end = text.rfind('"');
    if (text.front() != '"' || end == 0) return std::nullopt;
    TermView view{.kind = TermKind::kLiteral, .text = text.substr(1, end - 1)};
    const std::string_view rest = text.substr(end + 1);
    if (rest.empty()) return view;
    if (rest.front() == '@' && rest.size() > 1) {
        view.language = rest.substr(1);
        return view;
    }
    if (!rest.starts_with("^^<") || rest.back() != '>') return std::nullopt;
    view.datatype = rest.substr(3, rest.size() - 4);
    if (view.datatype == kXsdString) view.datatype = {};
    return view;
}

std::string unescaped(std::string_view text) {
    std::string result;
    result.reserve(text.size());
    for (std::size_t i = 0; i < text.size(); ++i) {
        if (text[i] != '\\' || i + 1 == text.size()) {
            result += text[i];
            continue;
        }
        const char c = text[++i];
        const std::size_t digits = c == 'u' ? 4 : c == 'U' ? 8 : 0;
        if (const char plain = escaped_character(c); plain != 0) {
            result += plain;
        } else if (digits == 0 || i + digits >= text.size()) {
            result += c;
        } else {
            std::uint32_t character = 0;
            for (std::size_t digit = 0; digit < digits; ++digit) {
                character =
                    character << 4U | static_cast<std::uint32_t>(std::max(hex_value(text[++i]), 0));
            }
            append_utf8(result, character);
        }
    }
    return result;
}

void append_escaped(std::string& to, std::string_view text) {
    constexpr std::string_view kEscaped = "\"\\\n\r";
    for (std::size_t begin = 0; begin < text.size();) {
        const std::size_t end = std::min(text.find_first_of(kEscaped, begin), text.size());
        to += text.substr(begin, end - begin);
        begin = end + 1;
        if (end == text.size()) return;
        to += '\\';
        to += text[end] == '\n' ? 'n' : text[end] == '\r' ? 'r' : text[end];
    }
}

std::string text_term(std::string_view text) {
    std::string term = "\"";
    append_escaped(term, text);
    term += '"';
    return term;
}

std::string language_term(std::string_view text, std::string_view language) {
    std::string term = text_term(text);
    return term.append("@").append(lower_ascii(language));
}

std::string typed_term(std::string_view text, std::string_view datatype) {
    std::string term = text_term(text);
    if (datatype == kXsdString) return term;
    return term.append("^^<").append(datatype).append(">");
}

std::string stored_term(std::string_view term) {
    const auto view = view_term(term);
    if (!view || view->kind != TermKind::kLiteral) return std::string(term);
    const std::string text = unescaped(view->text);
    if (!view->language.empty()) return language_term(text, view->language);
    return view->datatype.empty() ? text_term(text) : typed_term(text, view->datatype);
}

}  // namespace dlog::schema
