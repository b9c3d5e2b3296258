/// The subset of BER that LDAP uses (X.690, RFC 4511 §5.1): definite-length elements.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::ldap {

// Universal BER tags.
inline constexpr std::uint8_t kBoolean = 0x01;
inline constexpr std::uint8_t kInteger = 0x02;
inline constexpr std::uint8_t kOctets = 0x04;
inline constexpr std::uint8_t kEnumerated = 0x0a;
inline constexpr std::uint8_t kSequence = 0x30;
inline constexpr std::uint8_t kSet = 0x31;

[[nodiscard]] std::string element(std::uint8_t tag, std::string_view content);
/// `value` must not be negative.
[[nodiscard]] std::string number(std::uint8_t tag, std::int32_t value);

struct Element {
    std::uint8_t tag = 0;
    std::string_view content;
};

/// The size of an element, decoded from its header.
struct Extent {
    enum class Kind : std::uint8_t { kKnown, kNeedsMore, kMalformed };
    Kind kind = Kind::kMalformed;
    std::size_t header_bytes = 0;
    std::size_t content_bytes = 0;
};
[[nodiscard]] Extent extent_of(std::string_view bytes);

/// Iterates over consecutive BER elements.
class Elements {
  public:
    explicit Elements(std::string_view bytes) : left_(bytes) {}
    /// Returns nullopt at the end of the input, or if the input is malformed.
    [[nodiscard]] std::optional<Element> next();
    /// Also returns nullopt if the next element has a different tag.
    [[nodiscard]] std::optional<std::string_view> next(std::uint8_t tag);
    [[nodiscard]] bool is_at_end() const { return left_.empty(); }

  private:
    std::string_view left_;
};

/// Decodes an INTEGER or ENUMERATED value. Returns nullopt if it does not fit in 32 bits.
[[nodiscard]] std::optional<std::int32_t> number_in(std::string_view content);

}  // namespace dlog::ldap
