#include "web/authorization.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/bytes.h"
#include "crypto/digest/base64.h"
#include "sasl/bearer.h"
#include "sasl/plain.h"

namespace dlog::web {

std::expected<Credentials, std::string> parse_authorization(std::string_view value) {
    const std::size_t blank = std::min(value.find(' '), value.size());
    const std::string scheme = lower_ascii(value.substr(0, blank));
    std::string_view rest = value.substr(blank);
    while (rest.starts_with(' ')) rest.remove_prefix(1);
    if (scheme == "bearer") {
        return Credentials{.mechanism = sasl::Mechanism::kOauthBearer,
                           .message = sasl::BearerClient(std::string(rest)).begin()};
    }
    if (scheme != "basic") {
        return std::unexpected("The Authorization header must use the Basic or Bearer scheme.");
    }
    const auto decoded = digest::from_base64(rest);
    const std::string_view text = decoded ? as_text(*decoded) : std::string_view();
    const std::size_t colon = text.find(':');
    if (colon == text.npos || text.contains('\0')) {
        return std::unexpected("The value of Authorization: Basic is not NAME:PASSWORD in base64.");
    }
    return Credentials{.mechanism = sasl::Mechanism::kPlain,
                       .message = sasl::PlainClient(std::string(text.substr(0, colon)),
                                                    std::string(text.substr(colon + 1)))
                                      .begin()};
}

}  // namespace dlog::web
