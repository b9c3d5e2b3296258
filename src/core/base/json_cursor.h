/// Reads JSON text (RFC 8259) in place, without allocating. Results are views into the input. Code
/// that runs for each record uses this header, and other code `json_tree.h`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dlog {

/// Validates tokens as it consumes them. Each `take` function skips whitespace first. On invalid
/// input it returns false or an empty view, and leaves the cursor at the offending byte.
class JsonCursor {
  public:
    /// `kLenient` also accepts control characters, invalid UTF-8 and lone surrogates in strings.
    enum class Strings : std::uint8_t { kStrict, kLenient };

    explicit JsonCursor(std::string_view text, Strings strings = Strings::kStrict)
        : start_(text.begin()), at_(start_), end_(text.end()), strings_(strings) {}

    /// Skips whitespace, and returns the first byte of the next token, or 0 at the end.
    char peek() {
        while (at_ != end_ && (*at_ == ' ' || *at_ == '\n' || *at_ == '\t' || *at_ == '\r')) ++at_;
        return at_ == end_ ? '\0' : *at_;
    }
    [[nodiscard]] bool is_at_end() { return peek() == 0 && at_ == end_; }
    /// Returns the number of bytes consumed.
    [[nodiscard]] std::size_t position() const { return static_cast<std::size_t>(at_ - start_); }
    [[nodiscard]] std::string_view rest() const { return {at_, end_}; }
    /// Consumes a prefix of `rest()` that the caller has parsed.
    void skip_to(const char* position) { at_ = position; }

    bool take(char sign) { return peek() == sign && skip_byte(sign); }
    bool take(std::string_view word) {
        peek();
        if (!rest().starts_with(word)) return false;
        at_ += word.size();
        return true;
    }
    /// Returns a string as it is written, with its quotes.
    std::string_view take_string();
    /// Whether the last string contained an escape.
    [[nodiscard]] bool has_escapes() const { return has_escapes_; }
    /// Returns a value that has at most `depth_max` levels of arrays and objects. It is recursive.
    std::string_view take_value(int depth_max);
    /// Whether `take_value` failed because of its limit.
    [[nodiscard]] bool is_too_deep() const { return is_too_deep_; }

    /// Consumes an array or object. `take_child(key)` must consume one value, or return false to
    /// fail. The key has its quotes, and is empty in an array.
    bool take_children(auto take_child) {
        const bool is_object = take('{');
        if (!is_object && !take('[')) return false;
        const char closer = is_object ? '}' : ']';
        if (take(closer)) return true;
        do {
            const std::string_view key = is_object ? take_string() : std::string_view();
            if (is_object && (key.empty() || !take(':'))) return false;
            if (!take_child(key)) return false;
        } while (take(','));
        return take(closer);
    }

  private:
    bool skip_byte(char byte) {
        if (at_ == end_ || *at_ != byte) return false;
        ++at_;
        return true;
    }
    bool skip_digits();
    bool skip_number();
    bool skip_container(int depth_max);

    const char* start_;
    const char* at_;
    const char* end_;
    Strings strings_;
    bool has_escapes_ = false;
    bool is_too_deep_ = false;
};

// The rest does not validate. For invalid JSON the results are meaningless, but still in bounds.

struct JsonChild {
    std::string_view key;  ///< with its quotes; empty in an array
    std::string_view value;
};

/// Iterates over the elements of an array or the members of an object. A scalar has none.
class JsonChildren {
  public:
    explicit JsonChildren(std::string_view json);
    [[nodiscard]] std::optional<JsonChild> next();

  private:
    std::string_view rest_;
    bool is_object_ = false;
};

/// Returns the byte length of the JSON value that starts `text`: at least 1, unless it is empty.
[[nodiscard]] std::size_t json_value_size(std::string_view text);
/// Returns the greatest number of arrays and objects that are open at once.
[[nodiscard]] std::size_t json_depth(std::string_view text);
/// Unquotes and unescapes a JSON string. A lone surrogate becomes U+FFFD.
[[nodiscard]] std::string string_in(std::string_view quoted);
/// Unescapes the content of a string into `to`, and returns the result, which is never longer.
std::string_view unescape_json(std::string_view content, char* to);

}  // namespace dlog
