#include "import/json_records.h"

#include <utility>

#include "base/quotes.h"
#include "base/split.h"
#include "base/text.h"
#include "duck/types/json_document.h"
#include "duck/types/json_values.h"

namespace dlog::duck {
namespace {

constexpr const char* kJsonPathHint =
    "If the rows are inside a document, name their array with --path (in COPY: PATH).";
constexpr const char* kTruncatedJsonHint = "Check that the file is complete.";
constexpr std::string_view kJsonSpaces = " \t\r\n";

/// Finds the end of a value, one character at a time.
struct JsonNesting {
    std::size_t depth = 0;
    bool is_in_string = false;
    bool is_escaped = false;

    /// Returns the position after the value, or nothing if it continues after `text`.
    std::optional<std::size_t> end_in(std::string_view text, std::size_t at) {
        for (; at < text.size(); ++at) {
            const char c = text[at];
            if (is_in_string) {
                if (std::exchange(is_escaped, !is_escaped && c == '\\') || c != '"') continue;
                is_in_string = false;
                if (depth == 0) return at + 1;
            } else if (c == '"') {
                is_in_string = true;
            } else if (c == '{' || c == '[') {
                ++depth;
            } else if (c == '}' || c == ']') {
                if (depth == 0) return at;
                if (--depth == 0) return at + 1;
            } else if (depth == 0 && (c == ',' || kJsonSpaces.contains(c))) {
                return at;
            }
        }
        return std::nullopt;
    }
};

}  // namespace

JsonRecords::JsonRecords(const UploadedFile& file, std::string_view path) : window_(file) {
    // These are JSONPath's spellings of the same path.
    if (path.ends_with("[*]")) path.remove_suffix(3);
    if (path == "$" || path.starts_with("$.")) path.remove_prefix(path == "$" ? 1 : 2);
    for (const std::string_view name : split_at(path, '.')) path_.emplace_back(name);
}

std::optional<char> JsonRecords::peek() {
    do {
        const std::string_view rest = window_.rest();
        window_.consume(std::min(rest.find_first_not_of(kJsonSpaces), rest.size()));
        if (!window_.rest().empty()) return window_.rest()[0];
    } while (window_.extend(""));
    return std::nullopt;
}

bool JsonRecords::take(char sign) {
    if (peek() != sign) return false;
    window_.consume(1);
    return true;
}

void JsonRecords::expect(char sign) {
    if (!peek()) window_.fail("the file ends inside a JSON document", kTruncatedJsonHint);
    if (!take(sign)) window_.fail(std::string("invalid JSON: expected '") + sign + "'");
}

std::string_view JsonRecords::take_value(bool is_kept, std::size_t depth) {
    peek();
    line_ = window_.line();
    JsonNesting nesting{.depth = depth};
    for (std::size_t scanned = 0;;) {
        if (const auto end = nesting.end_in(window_.rest(), scanned)) {
            if (is_kept && *end == 0) window_.fail("invalid JSON: expected a value");
            return window_.consume(*end);
        }
        if (!is_kept) window_.consume(window_.rest().size());
        scanned = window_.rest().size();
        if (!window_.extend(kJsonPathHint))
            window_.fail("the file ends inside a JSON value", kTruncatedJsonHint);
    }
}

std::string_view JsonRecords::take_line() {
    line_ = window_.line();
    while (!window_.rest().contains('\n') && window_.extend(kJsonPathHint)) continue;
    return window_.consume(std::min(window_.rest().find('\n'), window_.rest().size()));
}

bool JsonRecords::begins_lines() {
    if (!path_.empty() || peek() == '[') return false;
    if (peek() != '{') return true;
    const std::string_view rest = window_.rest();
    const auto end = JsonNesting().end_in(rest, 0);
    const std::size_t line_end = rest.find('\n');
    if (!end || *end > line_end) {
        // The first line begins a longer document, or is malformed.
        if (line_end == rest.npos || (end && is_valid_json(rest.substr(0, *end)))) return false;
        return !std::string_view("{[,:").contains(
            rest[rest.find_last_not_of(kJsonSpaces, line_end)]);
    }
    const std::size_t next = rest.find_first_not_of(" \t\r", *end);
    return next == rest.npos || rest[next] != '{';
}

void JsonRecords::follow_path() {
    JsonReader reader;
    for (const std::string& name : path_) {
        std::string seen;
        for (bool has_more = take('{') && peek() != '}';; has_more = take(',')) {
            if (!peek()) expect('}');
            if (!has_more)
                window_.fail("the document has no member " + in_quotes(printable(name), '"'),
                             seen.empty() ? "" : "Its members include" + seen + ".");
            duckdb_yyjson::yyjson_read_err error;
            const JsonDocument key = reader.read(take_value(true), error);
            if (!key || !duckdb_yyjson::yyjson_is_str(key->root))
                window_.fail("invalid JSON: expected the name of a member");
            expect(':');
            if (text_of(key->root) == name) break;
            if (seen.size() < 200)
                seen += (seen.empty() ? " " : ", ") + printable(text_of(key->root).substr(0, 50));
            take_value(false);
        }
    }
}

std::optional<std::string_view> JsonRecords::next() {
    for (;;) {
        switch (place_) {
            case Place::kInLines:
                if (!peek()) return std::nullopt;
                return take_line();
            case Place::kInArray:
                if (take(',')) return take_value(true);
                expect(']');
                [[fallthrough]];
            case Place::kAfterValue:
                if (!path_.empty()) take_value(false, path_.size());
                place_ = Place::kBetweenDocuments;
                break;
            case Place::kBetweenDocuments:
                if (!peek()) return std::nullopt;
                if (std::exchange(is_first_document_, false) && begins_lines()) {
                    place_ = Place::kInLines;
                    break;
                }
                follow_path();
                place_ = take('[') ? Place::kInArray : Place::kAfterValue;
                if (place_ == Place::kAfterValue || peek() != ']') return take_value(true);
                break;
        }
    }
}

}  // namespace dlog::duck
