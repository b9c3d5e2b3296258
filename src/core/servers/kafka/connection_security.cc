#include "kafka/connection_security.h"

#include <string_view>
#include <vector>

#include "base/joined.h"
#include "kafka/authentication.h"
#include "kafka/capabilities.h"
#include "kafka/request.h"
#include "node/listener.h"
#include "port/secure_connection.h"

namespace dlog::kafka {

namespace {

bool is_tunnelled(const Request& request) {
    return request.listener != nullptr && request.listener->is_for_tunnel;
}

}  // namespace

std::string authentication_of(const Request& request) {
    const access::Caller& caller = *request.caller;
    if (caller.is_owner) return "the socket in the node's data directory";
    if (capability_of(request) != nullptr) return "capability";
    if (request.member != nullptr) {
        const std::string_view mechanism = sasl::name_of(request.member->session.mechanism);
        return caller.has_token ? "delegation token" : std::string(mechanism);
    }
    if (is_tunnelled(request)) return "a WireGuard key";
    return caller.principal.is_anonymous() ? "" : "certificate";
}

std::optional<std::string> encryption_of(const Request& request) {
    if (is_tunnelled(request)) return "WireGuard";
    const auto* const secured = dynamic_cast<const port::Secured*>(request.connection);
    if (secured == nullptr) return std::nullopt;
    const port::Agreement tls = secured->agreement();
    std::vector<std::string> parts = {tls.version, tls.cipher, tls.group, tls.signature};
    std::erase(parts, "");
    return joined(parts);
}

}  // namespace dlog::kafka
