#include "pgtypes/arrays.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "pgtypes/fields.h"

namespace dlog::pgtypes {

namespace {

class ArrayParser {
  public:
    ArrayParser(std::string_view text, char delimiter) : text_(text), delimiter_(delimiter) {}

    std::optional<Array> parse() {
        text_.skip_whitespace();
        if (text_.peek() == '[') {
            text_.take_while([](char c) { return std::string_view("[]:-0123456789").contains(c); });
            if (!text_.take('=')) return std::nullopt;
            text_.skip_whitespace();
        }
        if (!read_braces(0)) return std::nullopt;
        text_.skip_whitespace();
        if (!text_.at_end()) return std::nullopt;
        if (array_.elements.empty()) array_.sizes.clear();
        return std::move(array_);
    }

  private:
    static constexpr std::int32_t kUnknown = -1;

    bool read_braces(std::size_t depth) {
        if (depth == kDimensionsMax || !text_.take('{')) return false;
        if (depth == array_.sizes.size()) {
            // All elements must be at the same nesting depth.
            if (!array_.elements.empty()) return false;
            array_.sizes.push_back(kUnknown);
        }
        std::int32_t count = 0;
        text_.skip_whitespace();
        while (!text_.take('}')) {
            if (count++ > 0 && !text_.take(delimiter_)) return false;
            text_.skip_whitespace();
            const bool is_read = text_.peek() == '{'
                                     ? read_braces(depth + 1)
                                     : depth + 1 == array_.sizes.size() && read_element();
            if (!is_read) return false;
            text_.skip_whitespace();
        }
        if (array_.sizes[depth] == kUnknown) array_.sizes[depth] = count;
        return array_.sizes[depth] == count;
    }

    bool read_element() {
        const bool is_quoted = text_.take('"');
        const auto is_plain = [&](char c) {
            return c != '"' && c != '\\' &&
                   (is_quoted || (c != delimiter_ && c != '{' && c != '}'));
        };
        std::string element(text_.take_while(is_plain));
        std::size_t escaped_end = 0;
        while (text_.take('\\')) {
            element += text_.take_some(1);
            escaped_end = element.size();
            element += text_.take_while(is_plain);
        }
        if (!is_quoted) {
            element.resize(std::max(element.find_last_not_of(kWhitespace) + 1, escaped_end));
        }
        if (is_quoted ? !text_.take('"') : element.empty()) return false;
        const bool is_null = !is_quoted && escaped_end == 0 && equal_ignoring_case(element, "null");
        array_.elements.push_back(is_null ? std::nullopt : std::optional(std::move(element)));
        return true;
    }

    Scanner text_;
    const char delimiter_;
    Array array_;
};

void append_dimension(std::string& text, const Array& array, std::size_t depth, std::size_t& next,
                      char delimiter) {
    text += '{';
    for (std::int32_t at = 0; at < array.sizes[depth]; ++at) {
        if (at > 0) text += delimiter;
        if (depth + 1 < array.sizes.size()) {
            append_dimension(text, array, depth + 1, next, delimiter);
            continue;
        }
        DLOG_ASSERT(next < array.elements.size(), next);
        if (const auto& element = array.elements[next++]) {
            append_array_element(text, *element, delimiter);
        } else {
            text += "NULL";
        }
    }
    text += '}';
}

}  // namespace

std::optional<Array> parse_array(std::string_view text, char delimiter) {
    return ArrayParser(text, delimiter).parse();
}

std::string array_text(const Array& array, char delimiter) {
    if (array.elements.empty()) return "{}";
    std::string text;
    std::size_t next = 0;
    append_dimension(text, array, 0, next, delimiter);
    return text;
}

void append_array_element(std::string& text, std::string_view element, char delimiter) {
    const bool is_plain = !element.empty() && !equal_ignoring_case(element, "null") &&
                          !element.contains(delimiter) &&
                          element.find_first_of("{}\"\\ \t\n\r\v\f") == std::string_view::npos;
    if (is_plain) {
        text += element;
        return;
    }
    text += '"';
    for (const char c : element) {
        if (c == '"' || c == '\\') text += '\\';
        text += c;
    }
    text += '"';
}

}  // namespace dlog::pgtypes
