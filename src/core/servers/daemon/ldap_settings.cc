#include "daemon/ldap_settings.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "client/security.h"
#include "daemon/ldap_directory.h"
#include "node/hosts.h"
#include "tls/client_identity.h"
#include "tls/cluster_secret.h"

namespace dlog::daemon {

namespace {

using Encryption = LdapConfig::Encryption;

constexpr std::string_view kPlain = "ldap://";
constexpr std::string_view kSecure = "ldaps://";
constexpr std::uint16_t kPlainPort = 389;
constexpr std::uint16_t kSecurePort = 636;

std::unexpected<ConfigError> ldap_config_error(std::string message) {
    return unexpected(ConfigError{std::move(message)});
}

/// Adds one server URL. All servers must use the same kind of encryption.
ConfigResult<void> add_server(LdapConfig& ldap, std::string_view url, bool starts_tls) {
    const bool is_secure = url.starts_with(kSecure);
    if (!is_secure && !url.starts_with(kPlain)) {
        return ldap_config_error("ldap.url has \"" + std::string(url) +
                                 "\": it must begin with ldap:// or ldaps://");
    }
    std::string place(url.substr(is_secure ? kSecure.size() : kPlain.size()));
    if (place.ends_with('/')) place.pop_back();
    const Encryption encryption = is_secure    ? Encryption::kFromStart
                                  : starts_tls ? Encryption::kStartTls
                                               : Encryption::kNone;
    if (is_secure && starts_tls) {
        return ldap_config_error(
            "ldap.start.tls applies only to ldap://; ldaps:// already uses TLS");
    }
    if (!ldap.servers.empty() && encryption != ldap.encryption) {
        return ldap_config_error("ldap.url cannot mix ldap:// and ldaps://");
    }
    ldap.encryption = encryption;
    port::Endpoint& server = ldap.servers.emplace_back();
    if (!port::parse_endpoint(place, server)) {
        server = {.host = std::move(place), .port = is_secure ? kSecurePort : kPlainPort};
    }
    if (server.host.empty() || server.host.contains('/')) {
        return ldap_config_error("ldap.url needs HOST or HOST:PORT after ldap:// or ldaps://");
    }
    // Passwords would cross the network in plaintext.
    if (encryption == Encryption::kNone && !node::is_loopback(server.host)) {
        return ldap_config_error(
            "ldap.url has " + server.text() +
            ", which would receive passwords unencrypted: use ldaps://, or set ldap.start.tls");
    }
    return {};
}

ConfigResult<ldap::Plan> make_plan(const Config& config) {
    ldap::Plan plan{.service_name = config.text("ldap.bind.dn"),
                    .user_name = config.text("ldap.user.dn"),
                    .user_base = config.text("ldap.user.base"),
                    .user_filter = config.text("ldap.user.filter"),
                    .group_base = config.text("ldap.group.base"),
                    .group_filter = config.text("ldap.group.filter"),
                    .group_attribute = config.text("ldap.group.attribute")};
    if (plan.user_name.empty() == plan.user_base.empty()) {
        return ldap_config_error(
            "ldap.url requires either ldap.user.dn, as in uid={user},ou=people,dc=example,dc=org, "
            "or ldap.user.base");
    }
    const std::string& file = config.text("ldap.bind.password.file");
    if (plan.service_name.empty() != file.empty()) {
        return ldap_config_error("ldap.bind.dn and ldap.bind.password.file must be set together");
    }
    if (!file.empty()) {
        auto password = client::secret_in_file(file, /*is_private=*/true)();
        if (!password) return ldap_config_error("ldap.bind.password.file: " + password.error());
        plan.service_password = *std::move(password);
    }
    if (auto check = plan.check(); !check) return ldap_config_error("ldap: " + check.error());
    return plan;
}

}  // namespace

ConfigResult<std::shared_ptr<node::UserDirectory>> make_directory(const Config& config) {
    std::string_view urls = config.text("ldap.url");
    if (urls.empty()) return nullptr;
    LdapConfig ldap{.remembered = milliseconds(config.integer("ldap.cache.ms"))};
    while (!urls.empty()) {
        const std::size_t end = std::min(urls.find(','), urls.size());
        DLOG_TRY(add_server(ldap, urls.substr(0, end), config.boolean("ldap.start.tls")));
        urls.remove_prefix(std::min(end + 1, urls.size()));
    }
    if (ldap.encryption != Encryption::kNone) {
        auto identity =
            tls::Identity::load_client({.authority = config.text("ldap.truststore.location")});
        if (!identity) return ldap_config_error("ldap: " + identity.error());
        ldap.credentials = std::make_shared<tls::Credentials>(*std::move(identity));
    }
    DLOG_TRY_ASSIGN(ldap.plan, make_plan(config));
    return std::make_shared<LdapDirectory>(std::move(ldap), tls::make_cluster_secret());
}

}  // namespace dlog::daemon
