/// Helpers for reading and writing binary fields, and for scanning text.
#pragma once

#include <bit>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "base/ascii.h"
#include "base/bytes.h"
#include "base/parse_number.h"
#include "base/trim.h"

namespace dlog::pgtypes {

inline constexpr std::string_view kWhitespace = " \t\n\r\v\f";

/// Appends a number in big-endian byte order.
template <class T>
void put(std::string& to, T number) {
    if constexpr (std::is_floating_point_v<T>) {
        using Bits = std::conditional_t<sizeof(T) == 4, std::uint32_t, std::uint64_t>;
        put(to, std::bit_cast<Bits>(number));
    } else {
        std::uint8_t bytes[sizeof(T)];
        store_big_endian(bytes, number);
        to += as_text(bytes);
    }
}

/// Appends a length, and the bytes that `write` appends. Returns what `write` returns.
template <class Write>
[[nodiscard]] bool put_sized(std::string& to, const Write& write) {
    const std::size_t at = to.size();
    put(to, std::int32_t{0});
    if (!write()) return false;
    store_big_endian(reinterpret_cast<std::uint8_t*>(to.data() + at),
                     static_cast<std::int32_t>(to.size() - at - sizeof(std::int32_t)));
    return true;
}

/// Reads what `put` writes. Reading past the end returns zeros and sets `has_failed`.
class FieldReader {
  public:
    explicit FieldReader(std::string_view bytes) : rest_(bytes) {}

    template <class T>
    [[nodiscard]] T get() {
        if constexpr (std::is_floating_point_v<T>) {
            using Bits = std::conditional_t<sizeof(T) == 4, std::uint32_t, std::uint64_t>;
            return std::bit_cast<T>(get<Bits>());
        } else {
            const std::string_view field = take(sizeof(T));
            return field.empty() ? T{} : load_big_endian<T>(as_bytes(field).data());
        }
    }
    [[nodiscard]] std::string_view take(std::size_t count) {
        has_failed_ = has_failed_ || count > rest_.size();
        if (has_failed_) return {};
        const std::string_view field = rest_.substr(0, count);
        rest_.remove_prefix(count);
        return field;
    }
    /// Reads what `put_sized` writes. Returns nothing for NULL, whose length is -1.
    [[nodiscard]] std::optional<std::string_view> take_sized() {
        const auto length = get<std::int32_t>();
        if (length == -1) return std::nullopt;
        return take(static_cast<std::uint32_t>(length));
    }

    [[nodiscard]] std::size_t left() const { return rest_.size(); }
    [[nodiscard]] bool has_failed() const { return has_failed_; }
    /// Whether exactly all bytes were consumed.
    [[nodiscard]] bool is_done() const { return !has_failed_ && rest_.empty(); }

  private:
    std::string_view rest_;
    bool has_failed_ = false;
};

/// Parses the whole string as a number, ignoring surrounding whitespace.
template <class T>
[[nodiscard]] std::optional<T> number_in(std::string_view text) {
    text = trim(text, kWhitespace);
    if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
    return parse_as<T>(text);
}

/// A forward-only scanner over a string.
class Scanner {
  public:
    explicit Scanner(std::string_view text) : rest_(text) {}

    /// Returns the character `ahead` positions on, or 0 past the end.
    [[nodiscard]] char peek(std::size_t ahead = 0) const {
        return ahead < rest_.size() ? rest_[ahead] : '\0';
    }
    [[nodiscard]] bool at_end() const { return rest_.empty(); }
    [[nodiscard]] std::string_view rest() const { return rest_; }

    /// Consumes `c` if it is the next character, and returns whether it was.
    bool take(char c) {
        if (!rest_.starts_with(c)) return false;
        rest_.remove_prefix(1);
        return true;
    }
    template <class Test>
    std::string_view take_while(const Test& is_wanted) {
        std::size_t count = 0;
        while (count < rest_.size() && is_wanted(rest_[count])) ++count;
        return take_some(count);
    }
    std::string_view take_some(std::size_t count) {
        const std::string_view taken = rest_.substr(0, count);
        rest_.remove_prefix(taken.size());
        return taken;
    }
    std::string_view take_digits() { return take_while(is_digit); }
    void skip_whitespace() {
        take_while([](char c) { return kWhitespace.contains(c); });
    }

  private:
    std::string_view rest_;
};

}  // namespace dlog::pgtypes
