#include "daemon/peer_security.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "daemon/listener_security.h"
#include "node/hosts.h"
#include "port/net.h"
#include "tls/cluster_secret.h"

namespace dlog::daemon {

namespace {

constexpr std::string_view kTlsKeys[] = {"cluster.tls.certificate", "cluster.tls.key",
                                         "cluster.tls.authority"};

ConfigResult<tls::CredentialsPtr> with_certificates(const Config& config) {
    const auto missing =
        std::ranges::find_if(kTlsKeys, [&](std::string_view key) { return !config.is_set(key); });
    const auto given =
        std::ranges::find_if(kTlsKeys, [&](std::string_view key) { return config.is_set(key); });
    if (missing != std::end(kTlsKeys)) {
        return unexpected(ConfigError{std::string(*given) + " is set without " +
                                      std::string(*missing) + ": nodes need all three files"});
    }
    const tls::IdentityFiles files{.certificate = config.text(kTlsKeys[0]),
                                   .key = config.text(kTlsKeys[1]),
                                   .authority = config.text(kTlsKeys[2]),
                                   .profile = tls_profile(config)};
    auto credentials = tls::Credentials::open({files.certificate, files.key, files.authority},
                                              [files] { return tls::Identity::load(files); });
    if (!credentials) return unexpected(ConfigError{std::move(credentials).error()});
    return *std::move(credentials);
}

ConfigResult<tls::CredentialsPtr> with_secret(const std::string& path) {
    auto credentials =
        tls::Credentials::open({path}, [path] { return tls::load_cluster_secrets(path); });
    if (!credentials) return unexpected(ConfigError{std::move(credentials).error()});
    return *std::move(credentials);
}

/// Returns a cluster address that is not loopback, or an empty string if there is none.
std::string open_address(const Config& config) {
    std::string_view rest = config.text("cluster.nodes");
    std::vector<std::string> addresses{config.text("cluster.listen")};
    while (!rest.empty()) {
        const std::size_t end = std::min(rest.find(','), rest.size());
        const std::string_view node = rest.substr(0, end);
        addresses.emplace_back(node.substr(std::min(node.find('='), node.size() - 1) + 1));
        rest.remove_prefix(std::min(end + 1, rest.size()));
    }
    for (const std::string& address : addresses) {
        port::Endpoint endpoint;
        if (port::parse_endpoint(address, endpoint) && !node::is_loopback(endpoint.host))
            return address;
    }
    return {};
}

}  // namespace

ConfigResult<PeerSecurity> make_peer_security(const Config& config) {
    PeerSecurity security{.accepts_plain = config.boolean("cluster.accept.plain")};
    const bool has_secret = config.is_set("cluster.secret.file");
    const bool has_certificates =
        std::ranges::any_of(kTlsKeys, [&](std::string_view key) { return config.is_set(key); });
    if (has_secret && has_certificates) {
        return unexpected(
            ConfigError{"cluster.secret.file and cluster.tls.* are both set: use either a shared "
                        "secret or certificates"});
    }
    if (tls_profile(config) == tls::Profile::kCnsa2 && (has_secret || security.accepts_plain)) {
        return unexpected(
            ConfigError{"tls.profile=cnsa2 needs certificates between nodes: set cluster.tls.*, "
                        "and neither cluster.secret.file nor cluster.accept.plain"});
    }
    if (has_secret) {
        DLOG_TRY_ASSIGN(security.credentials, with_secret(config.text("cluster.secret.file")));
    } else if (has_certificates) {
        DLOG_TRY_ASSIGN(security.credentials, with_certificates(config));
    } else if (const std::string address = open_address(config);
               !address.empty() && !security.accepts_plain) {
        return unexpected(ConfigError{
            "cluster.nodes has " + address +
            ", where anyone on the network could join the cluster: give every node the same "
            "secret\n  dlog cluster secret > FILE, then --cluster-secret-file FILE"});
    }
    return security;
}

}  // namespace dlog::daemon
