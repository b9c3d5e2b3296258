#include "daemon/ldap/ber.h"

#include "base/assert.h"

namespace dlog::ldap {

namespace {

constexpr std::uint8_t kLongLength = 0x80;
/// Marks a multi-byte tag, which LDAP does not use.
constexpr std::uint8_t kLongTag = 0x1f;
constexpr std::size_t kLengthBytesMax = 4;

std::uint8_t byte_at(std::string_view bytes, std::size_t at) {
    return static_cast<std::uint8_t>(bytes[at]);
}

/// Returns the shortest big-endian encoding of `value`.
std::string bytes_of(std::size_t value) {
    std::string bytes;
    for (; value > 0; value >>= 8U) bytes.insert(bytes.begin(), static_cast<char>(value & 0xffU));
    return bytes;
}

}  // namespace

std::string element(std::uint8_t tag, std::string_view content) {
    std::string all(1, static_cast<char>(tag));
    if (content.size() < kLongLength) {
        all += static_cast<char>(content.size());
    } else {
        const std::string length = bytes_of(content.size());
        all += static_cast<char>(kLongLength | length.size());
        all += length;
    }
    return all.append(content);
}

std::string number(std::uint8_t tag, std::int32_t value) {
    DLOG_ASSERT(value >= 0, value);
    std::string bytes = bytes_of(static_cast<std::size_t>(value));
    // The top bit is the sign bit, so pad with a zero byte if it is set.
    if (bytes.empty() || (byte_at(bytes, 0) & 0x80U) != 0) bytes.insert(bytes.begin(), '\0');
    return element(tag, bytes);
}

Extent extent_of(std::string_view bytes) {
    if (bytes.size() < 2) return {.kind = Extent::Kind::kNeedsMore};
    if ((byte_at(bytes, 0) & kLongTag) == kLongTag) return {};
    const std::uint8_t first = byte_at(bytes, 1);
    if (first < kLongLength) {
        return {.kind = Extent::Kind::kKnown, .header_bytes = 2, .content_bytes = first};
    }
    const std::size_t count = first - kLongLength;
    if (count == 0 || count > kLengthBytesMax) return {};
    if (bytes.size() < 2 + count) return {.kind = Extent::Kind::kNeedsMore};
    std::size_t length = 0;
    for (std::size_t at = 0; at < count; ++at) length = length << 8U | byte_at(bytes, 2 + at);
    return {.kind = Extent::Kind::kKnown, .header_bytes = 2 + count, .content_bytes = length};
}

std::optional<Element> Elements::next() {
    const Extent extent = extent_of(left_);
    if (extent.kind != Extent::Kind::kKnown ||
        extent.content_bytes > left_.size() - extent.header_bytes) {
        return std::nullopt;
    }
    const Element element{.tag = byte_at(left_, 0),
                          .content = left_.substr(extent.header_bytes, extent.content_bytes)};
    left_.remove_prefix(extent.header_bytes + extent.content_bytes);
    return element;
}

std::optional<std::string_view> Elements::next(std::uint8_t tag) {
    const std::optional<Element> element = next();
    if (!element || element->tag != tag) return std::nullopt;
    return element->content;
}

std::optional<std::int32_t> number_in(std::string_view content) {
    if (content.empty() || content.size() > sizeof(std::int32_t)) return std::nullopt;
    std::uint32_t value = (byte_at(content, 0) & 0x80U) != 0 ? UINT32_MAX : 0;
    for (std::size_t at = 0; at < content.size(); ++at) value = value << 8U | byte_at(content, at);
    return static_cast<std::int32_t>(value);
}

}  // namespace dlog::ldap
