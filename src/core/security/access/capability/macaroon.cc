#include "access/capability/macaroon.h"

#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/result.h"
#include "crypto/digest/base64.h"

namespace dlog::capability {

namespace {

constexpr char kVersion = 2;
enum Field : char { kEnd = 0, kLocation = 1, kIdentifier = 2, kVerificationId = 4, kSignature = 6 };

digest::Bytes sign(ByteView key, std::string_view text) {
    return digest::hmac(digest::Hash::kSha256, key, as_bytes(text));
}

bool take_byte(std::string_view& rest, char wanted) {
    if (!rest.starts_with(wanted)) return false;
    rest.remove_prefix(1);
    return true;
}

/// A field is its type, its length as a varint, and its bytes. Leaves `rest` unchanged on failure.
std::optional<std::string_view> take_field(std::string_view& rest, Field type) {
    static_assert(kTextBytesMax < 1 << 14, "a length has at most two bytes");
    if (rest.size() < 2 || rest[0] != type) return std::nullopt;
    const ByteView bytes = as_bytes(rest);
    const std::size_t start = bytes[1] < 0x80 ? 2 : 3;
    if (rest.size() < start) return std::nullopt;
    const std::size_t size =
        start == 2 ? std::size_t{bytes[1]} : (bytes[1] & 0x7fU) | (std::size_t{bytes[2]} << 7U);
    if (size > rest.size() - start) return std::nullopt;
    const std::string_view value = rest.substr(start, size);
    rest.remove_prefix(start + size);
    return value;
}

void put_field(std::string& bytes, Field type, std::string_view value) {
    bytes += type;
    std::size_t size = value.size();
    for (; size >= 0x80; size >>= 7U) bytes += static_cast<char>(size | 0x80U);
    bytes += static_cast<char>(size);
    bytes += value;
}

/// The header and each caveat are a section. Returns its identifier.
std::expected<std::string, std::string> take_section(std::string_view& rest) {
    (void)take_field(rest, kLocation);
    const auto identifier = take_field(rest, kIdentifier);
    if (rest.starts_with(kVerificationId))
        return unexpected("it has a third-party caveat, which is not supported");
    if (!identifier || !take_byte(rest, kEnd)) return unexpected("it is truncated or malformed");
    return std::string(*identifier);
}

}  // namespace

Macaroon Macaroon::mint(std::string identifier, std::string_view root_key) {
    digest::Bytes signature = sign(sign(as_bytes("macaroons-key-generator"), root_key), identifier);
    return {.identifier = std::move(identifier), .signature = std::move(signature)};
}

std::expected<Macaroon, std::string> Macaroon::parse(std::string_view text) {
    if (text.size() > kTextBytesMax)
        return unexpected("it is longer than " + std::to_string(kTextBytesMax) + " characters");
    const auto bytes = digest::from_base64url(text.substr(0, text.find_last_not_of('=') + 1));
    std::string_view rest = bytes ? as_text(*bytes) : std::string_view();
    if (!take_byte(rest, kVersion))
        return unexpected("it is not a version 2 macaroon in base64url");
    Macaroon macaroon;
    DLOG_TRY_ASSIGN(macaroon.identifier, take_section(rest));
    while (!take_byte(rest, kEnd)) {
        if (macaroon.caveats.size() == kCaveatsMax)
            return unexpected("it has more than " + std::to_string(kCaveatsMax) + " caveats");
        DLOG_TRY_ASSIGN(std::string caveat, take_section(rest));
        macaroon.caveats.push_back(std::move(caveat));
    }
    const auto signature = take_field(rest, kSignature);
    if (!signature || signature->size() != digest::size_of(digest::Hash::kSha256) || !rest.empty())
        return unexpected("it is truncated or malformed");
    macaroon.signature.assign(signature->begin(), signature->end());
    return macaroon;
}

void Macaroon::add_caveat(std::string caveat) {
    signature = sign(signature, caveat);
    caveats.push_back(std::move(caveat));
}

bool Macaroon::is_signed_with(std::string_view root_key) const {
    Macaroon expected = mint(identifier, root_key);
    for (const std::string& caveat : caveats) expected.add_caveat(caveat);
    return digest::equal_in_constant_time(expected.signature, signature);
}

std::string Macaroon::text() const {
    std::string bytes(1, kVersion);
    put_field(bytes, kIdentifier, identifier);
    bytes += kEnd;
    for (const std::string& caveat : caveats) {
        put_field(bytes, kIdentifier, caveat);
        bytes += kEnd;
    }
    bytes += kEnd;
    put_field(bytes, kSignature, as_text(signature));
    return digest::to_base64url(as_bytes(bytes));
}

}  // namespace dlog::capability
