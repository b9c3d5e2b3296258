#include "graphs/sparql/term.h"

#include <algorithm>

namespace dlog::sparql {

namespace {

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

std::string iri_term(std::string_view iri) {
    std::string term = "<";
    return term.append(iri).append(">");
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
