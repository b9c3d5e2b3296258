#include "graphs/cypher/parser/tokens.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <system_error>

#include "base/ascii.h"
#include "base/result.h"
#include "base/utf8.h"

namespace dlog::cypher {

namespace {

constexpr std::array<std::string_view, 6> kLongSigns = {"<=", ">=", "<>", "+=", "..", "=~"};
constexpr std::string_view kSignCharacters = "+-*/%^=<>(){}[],.:;|&!@";

bool begins_word(char c) {
    return is_letter(c) || c == '_' || static_cast<unsigned char>(c) > 127;
}

bool is_of_word(char c) {
    return begins_word(c) || is_digit(c);
}

class Lexer {
  public:
    explicit Lexer(std::string_view text) : text_(text) {}

    Result<std::vector<Token>> read_all() {
        for (;;) {
            DLOG_TRY(skip_whitespace());
            Token token{.at = static_cast<std::uint32_t>(at_)};
            if (at_ < text_.size()) DLOG_TRY(read(token));
            token.end = static_cast<std::uint32_t>(at_);
            note_bracket(token);
            const bool is_last = token.kind == Token::Kind::kEnd;
            tokens_.push_back(std::move(token));
            if (is_last) return std::move(tokens_);
        }
    }

  private:
    [[nodiscard]] char peek(std::size_t ahead = 0) const {
        return at_ + ahead < text_.size() ? text_[at_ + ahead] : '\0';
    }
    [[nodiscard]] bool sees(std::string_view what) const {
        return text_.substr(at_).starts_with(what);
    }

    Result<void> skip_whitespace() {
        for (;;) {
            if (peek() == ' ' || (peek() >= '\t' && peek() <= '\r')) {
                ++at_;
            } else if (sees("\xC2\xA0")) {  // no-break space
                at_ += 2;
            } else if (sees("//")) {
                at_ = std::min(text_.find('\n', at_), text_.size());
            } else if (sees("/*")) {
                const std::size_t end = text_.find("*/", at_ + 2);
                if (end == text_.npos)
                    return fail(Reason::kUnexpectedSyntax, at_, "unterminated comment");
                at_ = end + 2;
            } else {
                return {};
            }
        }
    }

    void note_bracket(const Token& token) {
        if (token.kind != Token::Kind::kSign) return;
        const char c = token.text.front();
        if (c == '(' || c == '[' || c == '{') open_.push_back(tokens_.size());
        if ((c == ')' || c == ']' || c == '}') && !open_.empty()) {
            tokens_[open_.back()].partner = static_cast<std::uint32_t>(tokens_.size());
            open_.pop_back();
        }
    }

    Result<void> read(Token& token) {
        const char c = peek();
        if (is_digit(c) || (c == '.' && is_digit(peek(1)))) return read_number(token);
        if (c == '\'' || c == '"') return read_string(token);
        if (c == '`') {
            token.kind = Token::Kind::kQuotedName;
            return read_quoted(token.text);
        }
        if (c == '$') {
            ++at_;
            token.kind = Token::Kind::kParameter;
            if (peek() == '`') return read_quoted(token.text);
            if (!is_of_word(peek()))
                return fail(Reason::kUnexpectedSyntax, at_, "expected a parameter name after $");
            token.text = word();
            return {};
        }
        if (begins_word(c)) return read_word(token);
        for (const std::string_view sign : kLongSigns)
            if (sees(sign)) return take_sign(token, sign.size());
        if (kSignCharacters.contains(c)) return take_sign(token, 1);
        return fail(Reason::kUnexpectedSyntax, at_, std::string("unexpected character ") + c);
    }

    Result<void> take_sign(Token& token, std::size_t size) {
        token.kind = Token::Kind::kSign;
        token.text = text_.substr(at_, size);
        at_ += size;
        return {};
    }

    std::string word() {
        const std::size_t begin = at_;
        while (is_of_word(peek())) ++at_;
        return std::string(text_.substr(begin, at_ - begin));
    }

    Result<void> read_word(Token& token) {
        const std::size_t begin = at_;
        token.kind = Token::Kind::kName;
        token.text = word();
        // Reject U+2000 to U+2BFF: dashes, quotes and arrows pasted from word processors are not
        // letters.
        for (std::size_t i = 0; i + 1 < token.text.size(); ++i) {
            const auto second = static_cast<unsigned char>(token.text[i + 1]);
            if (token.text[i] == '\xE2' && second < 0xB0)
                return fail(Reason::kInvalidUnicodeCharacter, begin + i,
                            "this character is not a letter or Cypher punctuation");
        }
        return {};
    }

    /// Reads a name in backticks. A doubled backtick stands for a literal one.
    Result<void> read_quoted(std::string& name) {
        const std::size_t begin = at_++;
        for (;;) {
            const std::size_t end = text_.find('`', at_);
            if (end == text_.npos)
                return fail(Reason::kUnexpectedSyntax, begin, "unterminated name in backticks");
            name += text_.substr(at_, end - at_);
            at_ = end + 1;
            if (peek() != '`') return {};
            name += '`';
            ++at_;
        }
    }

    Result<void> read_string(Token& token) {
        const std::size_t begin = at_;
        const char quote = text_[at_++];
        token.kind = Token::Kind::kString;
        for (;;) {
            if (at_ >= text_.size())
                return fail(Reason::kUnexpectedSyntax, begin, "unterminated string");
            const char c = text_[at_++];
            if (c == quote) return {};
            if (c == '\\')
                DLOG_TRY(read_escape(token.text));
            else
                token.text += c;
        }
    }

    Result<void> read_escape(std::string& to) {
        constexpr std::string_view kLetters = "\\'\"`/bfnrt";
        constexpr std::string_view kMeaning = "\\'\"`/\b\f\n\r\t";
        const std::size_t begin = at_ - 1;
        const char c = peek();
        ++at_;
        if (const auto letter = kLetters.find(c); letter != kLetters.npos && c != '\0') {
            to += kMeaning[letter];
            return {};
        }
        if (c != 'u' && c != 'U')
            return fail(Reason::kUnexpectedSyntax, begin, "invalid escape sequence in a string");
        const std::size_t width = c == 'u' ? 4 : 8;
        std::uint32_t character = 0;
        const std::string_view digits = text_.substr(std::min(at_, text_.size()), width);
        const auto read =
            std::from_chars(digits.data(), digits.data() + digits.size(), character, 16);
        if (digits.size() < width || read.ptr != digits.data() + width || !is_character(character))
            return fail(Reason::kInvalidUnicodeLiteral, begin,
                        "\\u needs 4 hex digits and \\U needs 8, for a valid code point");
        at_ += width;
        append_utf8(to, character);
        return {};
    }

    Result<void> read_number(Token& token) {
        const std::size_t begin = at_;
        token.kind = Token::Kind::kNumber;
        const int base = sees("0x") ? 16 : sees("0o") ? 8 : 10;
        if (base != 10) return read_in_base(token, base);
        while (is_digit(peek())) ++at_;
        bool is_whole = true;
        // A dot is a decimal point only before a digit: 1..3 is a range, and 1.a is not a number.
        if (peek() == '.' && is_digit(peek(1))) {
            is_whole = false;
            ++at_;
            while (is_digit(peek())) ++at_;
        }
        const std::size_t sign = peek(1) == '-' || peek(1) == '+' ? 1 : 0;
        if ((peek() == 'e' || peek() == 'E') && is_digit(peek(1 + sign))) {
            is_whole = false;
            at_ += 1 + sign;
            while (is_digit(peek())) ++at_;
        }
        return finish_number(token, begin, is_whole);
    }

    Result<void> finish_number(Token& token, std::size_t begin, bool is_whole) {
        if (begins_word(peek())) {
            word();
            token.kind = Token::Kind::kBadNumber;
            return {};
        }
        token.text = text_.substr(begin, at_ - begin);
        const char* const first = token.text.data();
        const char* const last = first + token.text.size();
        if (is_whole) {
            std::uint64_t whole = 0;
            const auto read = std::from_chars(first, last, whole);
            return set_integer(token, begin, read.ec == std::errc(), whole);
        }
        double number = 0;
        const auto read = std::from_chars(first, last, number);
        if (read.ec == std::errc::result_out_of_range && !is_tiny(token.text))
            return fail(Reason::kFloatingPointOverflow, begin, "the number is too large");
        token.value = Value(number);
        return {};
    }

    /// Whether an out-of-range float literal underflows rather than overflows.
    static bool is_tiny(std::string_view text) {
        return text.contains("e-") || text.contains("E-");
    }

    static Result<void> set_integer(Token& token, std::size_t begin, bool fits,
                                    std::uint64_t whole) {
        constexpr std::uint64_t kLeast = std::uint64_t{1} << 63;
        if (!fits || whole > kLeast)
            return fail(Reason::kIntegerOverflow, begin, "the integer does not fit in 64 bits");
        token.is_least_integer = whole == kLeast;
        token.value = Value(static_cast<std::int64_t>(whole));
        return {};
    }

    Result<void> read_in_base(Token& token, int base) {
        const std::size_t begin = at_;
        at_ += 2;
        const std::string digits = word();
        std::uint64_t whole = 0;
        const char* const last = digits.data() + digits.size();
        const auto read = std::from_chars(digits.data(), last, whole, base);
        if (read.ptr != last || digits.empty())
            return fail(Reason::kInvalidNumberLiteral, begin,
                        "invalid digits for the number's base");
        token.text = text_.substr(begin, at_ - begin);
        return set_integer(token, begin, read.ec == std::errc(), whole);
    }

    std::string_view text_;
    std::size_t at_ = 0;
    std::vector<Token> tokens_;
    std::vector<std::size_t> open_;
};

}  // namespace

Result<std::vector<Token>> read_tokens(std::string_view text) {
    return Lexer(text).read_all();
}

}  // namespace dlog::cypher
