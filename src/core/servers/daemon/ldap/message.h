/// The LDAP v3 messages that authentication needs (RFC 4511 §4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::ldap {

/// A longer response is treated as an LDAP server error.
inline constexpr std::size_t kMessageBytesMax = 4 << 20;

/// `name` and `password` must not be empty.
[[nodiscard]] std::string bind_request(std::int32_t id, std::string_view name,
                                       std::string_view password);
/// The TLS handshake begins after the response (RFC 4511 §4.14).
[[nodiscard]] std::string start_tls_request(std::int32_t id);

struct Search {
    std::string base;
    std::string filter;     ///< From `encode_filter`.
    std::string attribute;  ///< The only attribute to return. Empty: none.
    std::int32_t size_limit = 0;
};
[[nodiscard]] std::string search_request(std::int32_t id, const Search& search);

/// The BER tags of the response types.
enum class Kind : std::uint8_t {
    kBound = 0x61,
    kEntry = 0x64,
    kSearchDone = 0x65,
    kReference = 0x73,
    kExtended = 0x78,
};

/// The result codes that this module distinguishes (RFC 4511 appendix A).
enum class ResultCode : std::int32_t {
    kSuccess = 0,
    kSizeLimitExceeded = 4,
    kNoSuchObject = 32,
    kInvalidDnSyntax = 34,
    kInappropriateAuthentication = 48,
    kInvalidCredentials = 49,
    kInsufficientAccessRights = 50,
    kUnwillingToPerform = 53,
};

struct Response {
    std::int32_t id = 0;
    Kind kind{};
    /// May be a code that the enum lacks. Unset in search entries and references.
    ResultCode code = ResultCode::kSuccess;
    std::string diagnostic = {};
    std::string name = {};                 ///< The entry's DN.
    std::vector<std::string> values = {};  ///< The values of all the entry's attributes.
};
/// `message` must be one complete BER element. The error is a clause such as "its entry is
/// malformed".
[[nodiscard]] std::expected<Response, std::string> parse_response(std::string_view message);

}  // namespace dlog::ldap
