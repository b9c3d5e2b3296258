#include "cel/json.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <string>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "base/utf8.h"

namespace dlog::cel {

namespace {

/// Returns the code unit of `\uXXXX` at the start of `text`, or kNoCharacter.
char32_t json_code_unit(std::string_view text) {
    if (text.size() < 6 || !text.starts_with("\\u")) return kNoCharacter;
    const auto unit = parse_as<std::uint16_t>(text.substr(2, 4), 16);
    return unit ? *unit : kNoCharacter;
}

/// Consumes an escape. Returns kNoCharacter if it is invalid, as a lone surrogate is.
char32_t take_json_escape(std::string_view& text) {
    constexpr std::string_view kLetters = "\"\\/bfnrt";
    constexpr std::string_view kMeanings = "\"\\/\b\f\n\r\t";
    if (const std::size_t at = text.size() < 2 ? kLetters.npos : kLetters.find(text[1]);
        at != kLetters.npos) {
        text.remove_prefix(2);
        return static_cast<char32_t>(kMeanings[at]);
    }
    const char32_t unit = json_code_unit(text);
    if (unit == kNoCharacter) return unit;
    text.remove_prefix(6);
    if (is_character(unit)) return unit;
    const char32_t code = join_surrogates(unit, json_code_unit(text));
    if (code != kNoCharacter) text.remove_prefix(6);
    return code;
}

/// `text` is the content of a valid string. The result is never longer.
std::string_view unescape_json(std::string_view text, Evaluation& evaluation) {
    char* const start = evaluation.allocate<char>(text.size()).data();
    char* end = start;
    evaluation.charge(text.size() / 2);
    std::string character;
    while (!text.empty()) {
        if (text.front() != '\\') {
            *end++ = text.front();
            text.remove_prefix(1);
            continue;
        }
        character.clear();
        append_utf8(character, take_json_escape(text));
        end = std::ranges::copy(character, end).out;
    }
    return {start, end};
}

/// Returns the first quote, backslash, control character or byte beyond ASCII.
const char* skip_plain_text(const char* at, const char* end) {
    constexpr std::uint64_t kOnes = 0x0101010101010101;
    static_assert(std::endian::native == std::endian::little);
    for (std::uint64_t word = 0; end - at >= 8; at += 8) {
        std::memcpy(&word, at, 8);
        // Each term sets the high bit of such a byte. A borrow affects only later bytes.
        const std::uint64_t found = (word | (word - kOnes * 0x20) | ((word ^ kOnes * '"') - kOnes) |
                                     ((word ^ kOnes * '\\') - kOnes)) &
                                    kOnes * 0x80;
        if (found != 0) return at + std::countr_zero(found) / 8;
    }
    return std::find_if(
        at, end, [](unsigned char c) { return c < 0x20 || c >= 0x80 || c == '"' || c == '\\'; });
}

/// Each `skip` function returns false at the first invalid byte.
class JsonScanner {
  public:
    JsonScanner(std::string_view text, Evaluation& evaluation)
        : start_(text.begin()), at_(start_), end_(text.end()), evaluation_(evaluation) {}

    /// Returns the first byte of the next token, or 0 at the end.
    char peek() {
        while (at_ != end_ && (*at_ == ' ' || *at_ == '\n' || *at_ == '\t' || *at_ == '\r')) ++at_;
        return at_ == end_ ? '\0' : *at_;
    }
    bool is_at_end() { return peek() == 0 && at_ == end_; }

    /// Adds the elements of an array or object to `elements`, unless that is null.
    bool skip_container(int depth, Growing<JsonElement>* elements) {
        is_too_deep_ = depth >= kJsonDepthMax;
        if (is_too_deep_) return false;
        const char closer = *at_++ == '{' ? '}' : ']';
        if (skip_sign(closer)) return true;
        do {
            JsonElement element;
            if (closer == '}' && !skip_name(elements == nullptr ? nullptr : &element.name))
                return false;
            if (!skip_value(depth + 1, element.text)) return false;
            if (elements == nullptr) continue;
            if (!evaluation_.charge(1)) return false;
            elements->push(element, evaluation_);
        } while (skip_sign(','));
        return skip_sign(closer);
    }

    bool skip_value(int depth, std::string_view& text) {
        const char first = peek();
        const char* const start = at_;
        const bool is_valid = first == '"'                   ? skip_string()
                              : first == '{' || first == '[' ? skip_container(depth, nullptr)
                              : first == 't'                 ? skip_word("true")
                              : first == 'f'                 ? skip_word("false")
                              : first == 'n'                 ? skip_word("null")
                                                             : skip_number();
        text = {start, at_};
        return is_valid;
    }

    [[nodiscard]] Value error() const {
        if (evaluation_.is_exhausted()) return exhausted();
        if (is_too_deep_) return Value::error("the JSON is nested too deeply");
        return error_about("the JSON is invalid at byte ", std::to_string(at_ - start_ + 1),
                           evaluation_);
    }

  private:
    bool skip_byte(char byte) {
        if (at_ == end_ || *at_ != byte) return false;
        ++at_;
        return true;
    }
    bool skip_sign(char sign) { return peek() == sign && skip_byte(sign); }
    bool skip_word(std::string_view word) {
        if (!std::string_view(at_, end_).starts_with(word)) return false;
        at_ += word.size();
        return true;
    }
    bool skip_digits() {
        const char* const start = at_;
        at_ = std::find_if_not(at_, end_, [](char c) { return is_digit(c); });
        return at_ != start;
    }
    bool skip_number() {
        skip_byte('-');
        if (!skip_byte('0') && !skip_digits()) return false;
        if (skip_byte('.') && !skip_digits()) return false;
        if (!skip_byte('e') && !skip_byte('E')) return true;
        if (!skip_byte('+')) skip_byte('-');
        return skip_digits();
    }
    bool skip_string() {
        has_escapes_ = false;
        for (++at_; (at_ = skip_plain_text(at_, end_)) != end_;) {
            if (skip_byte('"')) return true;
            if (static_cast<unsigned char>(*at_) < 0x20) return false;
            std::string_view rest(at_, end_);
            has_escapes_ |= *at_ == '\\';
            const char32_t code = *at_ == '\\' ? take_json_escape(rest) : take_character(rest).code;
            if (code == kNoCharacter) return false;
            at_ = rest.begin();
        }
        return false;
    }
    bool skip_name(std::string_view* name) {
        if (peek() != '"') return false;
        const char* const start = at_;
        if (!skip_string()) return false;
        if (name != nullptr) {
            *name = {start + 1, at_ - 1};
            if (has_escapes_) *name = unescape_json(*name, evaluation_);
        }
        return skip_sign(':');
    }

    const char* start_;
    const char* at_;
    const char* end_;
    Evaluation& evaluation_;
    bool has_escapes_ = false;  ///< in the last string
    bool is_too_deep_ = false;
};

Value read_json_number(std::string_view text, Evaluation& evaluation) {
    if (const auto number = parse_as<std::int64_t>(text)) return Value::integer(*number);
    evaluation.charge(4 + text.size());
    if (const auto number = parse_as<std::uint64_t>(text)) return Value::unsigned_integer(*number);
    if (const auto number = parse_as<double>(text)) return Value::real(*number);
    return error_about("the number is out of range: ", text, evaluation);
}

Value read_json_container(std::string_view text, char opener, Evaluation& evaluation) {
    const auto elements = split_json(text, opener, evaluation);
    if (!elements) return elements.error();
    if (opener == '{') return Value::object(evaluation.keep(JsonObject(*elements)));
    const std::span<Value> values = evaluation.allocate<Value>(elements->size());
    for (std::size_t i = 0; i < values.size(); ++i) {
        values[i] = read_json((*elements)[i].text, evaluation);
        if (values[i].is_error()) return values[i];
    }
    return Value::list(values);
}

}  // namespace

std::expected<std::span<const JsonElement>, Value> split_json(std::string_view text, char opener,
                                                              Evaluation& evaluation) {
    if (!evaluation.charge_bytes(2 * text.size())) return std::unexpected(exhausted());
    JsonScanner scanner(text, evaluation);
    if (scanner.peek() != opener) {
        return std::unexpected(error_about(
            opener == '{' ? "not a JSON object: " : "not a JSON array: ", text, evaluation));
    }
    Growing<JsonElement> elements;
    if (!scanner.skip_container(0, &elements) || !scanner.is_at_end())
        return std::unexpected(scanner.error());
    return elements.all();
}

Value read_json(std::string_view text, Evaluation& evaluation) {
    if (!evaluation.charge_bytes(text.size())) return exhausted();
    switch (text.front()) {
        case '{':
        case '[':
            return read_json_container(text, text.front(), evaluation);
        case '"':
            text = text.substr(1, text.size() - 2);
            return Value::string(text.contains('\\') ? unescape_json(text, evaluation) : text);
        case 't':
        case 'f':
            return Value::boolean(text.front() == 't');
        case 'n':
            return {};
        default:
            return read_json_number(text, evaluation).in(Value::Form::kLenient);
    }
}

Value Value::json(std::string_view text, Evaluation& evaluation) {
    JsonScanner scanner(text, evaluation);
    const char first = scanner.peek();
    if (first == '{' || first == '[') return read_json_container(text, first, evaluation);
    std::string_view scalar;
    if (!evaluation.charge_bytes(2 * text.size()) || !scanner.skip_value(0, scalar) ||
        !scanner.is_at_end())
        return scanner.error();
    return read_json(scalar, evaluation);
}

std::expected<std::string_view, Value> JsonObject::text_of(std::string_view key,
                                                           Evaluation& evaluation) const {
    if (!evaluation.charge_bytes(members_.size() * (2 + key.size() / 16)))
        return std::unexpected(exhausted());
    std::string_view text;
    for (const JsonElement& member : members_) {
        if (member.name != key) continue;
        if (!text.empty())
            return std::unexpected(error_about("a JSON member is repeated: ", key, evaluation));
        text = member.text;
    }
    return text;
}

bool JsonObject::find(std::string_view key, Value& found, Evaluation& evaluation) const {
    const auto text = text_of(key, evaluation);
    if (text && text->empty()) return false;
    found = text ? read_json(*text, evaluation) : text.error();
    return true;
}

Value JsonObject::keys(Evaluation& evaluation) const {
    const std::span<Value> keys = evaluation.allocate<Value>(members_.size());
    for (std::size_t i = 0; i < keys.size(); ++i) keys[i] = Value::string(members_[i].name);
    return Value::list(keys);
}

}  // namespace dlog::cel
