#include "crypto/digest/base64.h"

#include <array>
#include <cstddef>

namespace dlog::digest {

namespace {

constexpr std::string_view kLetters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr std::string_view kUrlLetters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
static_assert(kLetters.size() == 64 && kUrlLetters.size() == 64);

constexpr std::uint8_t kNone = 0xff;

using Values = std::array<std::uint8_t, 256>;

constexpr Values values_of(std::string_view letters) {
    Values values;
    values.fill(kNone);
    for (std::size_t value = 0; value < letters.size(); ++value) {
        values[static_cast<std::uint8_t>(letters[value])] = static_cast<std::uint8_t>(value);
    }
    return values;
}

constexpr Values kValues = values_of(kLetters);
constexpr Values kUrlValues = values_of(kUrlLetters);

std::string encode(ByteView bytes, std::string_view letters) {
    std::string text;
    text.reserve((bytes.size() + 2) / 3 * 4);
    std::uint32_t bits = 0;
    int count = 0;
    for (const std::uint8_t byte : bytes) {
        bits = bits << 8 | byte;
        for (count += 8; count >= 6; count -= 6) text += letters[bits >> (count - 6) & 63];
    }
    if (count > 0) text += letters[bits << (6 - count) & 63];
    return text;
}

std::optional<Bytes> decode(std::string_view text, const Values& values) {
    if (text.size() % 4 == 1) return std::nullopt;
    Bytes bytes;
    bytes.reserve(text.size() / 4 * 3 + 2);
    std::uint32_t bits = 0;
    int count = 0;
    for (const char letter : text) {
        const std::uint8_t value = values[static_cast<std::uint8_t>(letter)];
        if (value == kNone) return std::nullopt;
        bits = bits << 6 | value;
        count += 6;
        if (count >= 8) {
            count -= 8;
            bytes.push_back(static_cast<std::uint8_t>(bits >> count));
        }
    }
    const std::uint32_t rest = bits & ((1U << count) - 1);
    if (rest != 0) return std::nullopt;
    return bytes;
}

}  // namespace

std::string to_base64(ByteView bytes) {
    std::string text = encode(bytes, kLetters);
    text.append((4 - text.size() % 4) % 4, '=');
    return text;
}

std::optional<Bytes> from_base64(std::string_view text) {
    if (text.size() % 4 != 0) return std::nullopt;
    if (text.ends_with("==")) {
        text.remove_suffix(2);
    } else if (text.ends_with('=')) {
        text.remove_suffix(1);
    }
    return decode(text, kValues);
}

std::string to_base64url(ByteView bytes) {
    return encode(bytes, kUrlLetters);
}

std::optional<Bytes> from_base64url(std::string_view text) {
    return decode(text, kUrlValues);
}

}  // namespace dlog::digest
