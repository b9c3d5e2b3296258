/// Macaroons (Birgisson et al., NDSS 2014) with first-party caveats. The encoding is libmacaroons'
/// version 2 binary format (its doc/format.txt) in base64url.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "crypto/digest/hash.h"

namespace dlog::capability {

inline constexpr std::size_t kTextBytesMax = 8 << 10;
inline constexpr std::size_t kCaveatsMax = 32;

struct Macaroon {
    std::string identifier;
    std::vector<std::string> caveats = {};
    digest::Bytes signature = {};

    /// Returns a macaroon without caveats.
    [[nodiscard]] static Macaroon mint(std::string identifier, std::string_view root_key);
    /// Accepts base64url with or without padding, and drops locations, which are not signed. The
    /// error is a clause such as "it is truncated".
    [[nodiscard]] static std::expected<Macaroon, std::string> parse(std::string_view text);

    /// Needs no key: the old signature is the key of the new one.
    void add_caveat(std::string caveat);
    /// Compares the signature in constant time.
    [[nodiscard]] bool is_signed_with(std::string_view root_key) const;
    [[nodiscard]] std::string text() const;

    bool operator==(const Macaroon&) const = default;
};

/// Distinguishes a macaroon from a JWT, which starts with "ey".
[[nodiscard]] inline bool looks_like_macaroon(std::string_view text) {
    return text.starts_with("Ag");
}

}  // namespace dlog::capability
