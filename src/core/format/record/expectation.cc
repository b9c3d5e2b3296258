#include "record/expectation.h"

#include <charconv>
#include <cstddef>
#include <system_error>

#include "base/text.h"
#include "base/utf8.h"

namespace dlog::record {

namespace {

constexpr std::size_t kKeyBytesShown = 60;

// The parts of the fixed form: Conflict on key "KEY": expected offset N, found M. ADVICE
constexpr std::string_view kBeforeKey = "Conflict on key \"";
constexpr std::string_view kBeforeExpected = "\": expected offset ";
constexpr std::string_view kBeforeActual = ", found ";
constexpr std::string_view kUndecided = "an open transaction";
constexpr std::string_view kReadAgain = ". Read the key again.";
constexpr std::string_view kWait = ". Try again when it has ended.";

/// Consumes an offset from the start of `text`.
std::optional<Offset> take_offset(std::string_view& text) {
    Offset offset;
    const char* const end = text.data() + text.size();
    const auto [after, error] = std::from_chars(text.data(), end, offset.value);
    if (error != std::errc() || offset < kNoOffset) return std::nullopt;
    text.remove_prefix(static_cast<std::size_t>(after - text.data()));
    return offset;
}

}  // namespace

std::expected<std::optional<Offset>, std::string> read_expectation(RecordHeaders headers) {
    std::optional<Offset> expected;
    while (headers.count() > 0) {
        const RecordHeader header = headers.next();
        if (!is_expect_header(header.key)) continue;
        const std::string name(kExpectHeader);
        if (expected) return std::unexpected("The record has the header " + name + " twice.");
        std::string_view text = as_text(header.value.value_or(ByteView()));
        expected = take_offset(text);
        if (expected && text.empty()) continue;
        return std::unexpected(
            "The header " + name + " has the value \"" +
            short_key(header.value.value_or(ByteView())) +
            "\". It takes the offset of the key's latest record, or -1 if there must be none.");
    }
    return expected;
}

std::string short_key(ByteView key) {
    if (key.size() <= kKeyBytesShown) return printable(as_text(key));
    const std::string_view text = as_text(key);
    std::size_t size = kKeyBytesShown;
    // Do not truncate inside a UTF-8 character.
    for (int i = 0; i < 3 && !begins_character(text[size]); ++i) --size;
    return printable(text.substr(0, size)) + "…";
}

std::string conflict_text(const Conflict& conflict) {
    std::string text(kBeforeKey);
    text += conflict.key;
    text += kBeforeExpected;
    text += std::to_string(conflict.expected.value);
    text += kBeforeActual;
    text += conflict.actual ? std::to_string(conflict.actual->value) : kUndecided;
    text += conflict.actual ? kReadAgain : kWait;
    return text;
}

std::optional<Conflict> find_conflict(std::string_view text) {
    const std::size_t begin = text.find(kBeforeKey);
    // The key may itself contain the delimiter, so use the last occurrence.
    const std::size_t end = text.rfind(kBeforeExpected);
    if (begin == std::string_view::npos || end == std::string_view::npos) return std::nullopt;
    const std::size_t key = begin + kBeforeKey.size();
    if (end < key) return std::nullopt;
    Conflict conflict{
        .key = std::string(text.substr(key, end - key)), .expected = {}, .actual = {}};
    text.remove_prefix(end + kBeforeExpected.size());
    const auto expected = take_offset(text);
    if (!expected || !text.starts_with(kBeforeActual)) return std::nullopt;
    conflict.expected = *expected;
    text.remove_prefix(kBeforeActual.size());
    if (text.starts_with(kUndecided)) return conflict;
    conflict.actual = take_offset(text);
    if (!conflict.actual) return std::nullopt;
    return conflict;
}

}  // namespace dlog::record
