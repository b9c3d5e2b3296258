#include "sparql/term.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/utf8.h"
#include "sparql/characters.h"

namespace dlog::sparql {

namespace {

constexpr std::string_view kXsdString = "http://www.w3.org/2001/XMLSchema#string";

/// The components of an IRI. Concatenating them gives the original IRI.
struct IriParts {
    std::string_view scheme = {};     ///< with its colon
    std::string_view authority = {};  ///< with `//`
    std::string_view path = {};
    std::string_view query = {};  ///< with `?`
    std::string_view fragment = {};
};

/// RFC 3986, appendix B.
IriParts split_iri(std::string_view iri) {
    IriParts parts;
    const auto take = [&](std::size_t size) {
        const std::string_view taken = iri.substr(0, size);
        iri.remove_prefix(taken.size());
        return taken;
    };
    const std::size_t colon = iri.find_first_of(":/?#");
    if (colon != std::string_view::npos && colon > 0 && iri[colon] == ':') {
        parts.scheme = take(colon + 1);
    }
    if (iri.starts_with("//"))
        parts.authority = take(std::min(iri.find_first_of("/?#", 2), iri.size()));
    parts.path = take(std::min(iri.find_first_of("?#"), iri.size()));
    parts.query = take(std::min(iri.find('#'), iri.size()));
    parts.fragment = iri;
    return parts;
}

/// RFC 3986 §5.2.4.
std::string without_dots(std::string_view path) {
    std::string result;
    const auto drop_last = [&] {
        result.resize(result.find_last_of('/') == std::string::npos ? 0 : result.find_last_of('/'));
    };
    while (!path.empty()) {
        if (path.starts_with("../")) {
            path.remove_prefix(3);
        } else if (path.starts_with("./") || path.starts_with("/./")) {
            path.remove_prefix(2);
        } else if (path == "/.") {
            path = "/";
        } else if (path.starts_with("/../")) {
            path.remove_prefix(3);
            drop_last();
        } else if (path == "/..") {
            path = "/";
            drop_last();
        } else if (path == "." || path == "..") {
            path = {};
        } else {
            const std::size_t end = std::min(path.find('/', 1), path.size());
            result += path.substr(0, end);
            path.remove_prefix(end);
        }
    }
    return result;
}

std::string joined(std::string_view scheme, std::string_view authority, std::string_view path,
                   std::string_view query, std::string_view fragment) {
    std::string iri(scheme);
    return iri.append(authority).append(path).append(query).append(fragment);
}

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

std::string iri_term(std::string_view iri) {
    std::string term = "<";
    return term.append(iri).append(">");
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

std::string xsd_term(std::string_view text, std::string_view name) {
    std::string term = text_term(text);
    return term.append("^^<").append(kXsd).append(name).append(">");
}

bool is_iri_text(std::string_view text) {
    return std::ranges::none_of(text, [](char c) {
        return static_cast<unsigned char>(c) <= 0x20 ||
               std::string_view("<>\"{}|^`\\").find(c) != std::string_view::npos;
    });
}

std::string resolve_iri(std::string_view base, std::string_view reference) {
    const IriParts own = split_iri(reference);
    if (base.empty() || !own.scheme.empty()) return std::string(reference);
    const IriParts from = split_iri(base);
    if (!own.authority.empty()) {
        return joined(from.scheme, own.authority, without_dots(own.path), own.query, own.fragment);
    }
    if (own.path.empty()) {
        const std::string_view query = own.query.empty() ? from.query : own.query;
        return joined(from.scheme, from.authority, from.path, query, own.fragment);
    }
    std::string path(own.path);
    if (!path.starts_with('/')) {
        const std::size_t slash = from.path.rfind('/');
        const std::string_view dir =
            slash == std::string_view::npos ? "" : from.path.substr(0, slash + 1);
        path.insert(0, dir.empty() && !from.authority.empty() ? "/" : dir);
    }
    return joined(from.scheme, from.authority, without_dots(path), own.query, own.fragment);
}

}  // namespace dlog::sparql
