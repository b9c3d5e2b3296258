/// Verifies user passwords against an LDAP directory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "base/time.h"
#include "daemon/ldap/exchange.h"
#include "node/user_directory.h"
#include "port/net.h"
#include "tls/credentials.h"

namespace dlog::daemon {

struct LdapConfig {
    enum class Encryption : std::uint8_t { kNone, kFromStart, kStartTls };
    /// Tried in order until one is reachable.
    std::vector<port::Endpoint> servers;
    Encryption encryption = Encryption::kNone;
    /// The CAs trusted to sign the servers' certificates. Null without TLS.
    tls::CredentialsPtr credentials;
    ldap::Plan plan;
    /// How long a successful authentication is cached.
    Duration remembered = seconds(60);
};

/// Each password check opens its own connection. The number of concurrent checks is limited.
class LdapDirectory final : public node::UserDirectory {
  public:
    static constexpr std::size_t kQueriesMax = 64;

    /// `secret` must be random bytes. The cache key is an HMAC of the user name and password under
    /// it.
    LdapDirectory(LdapConfig config, std::string secret)
        : config_(std::move(config)), secret_(std::move(secret)) {}

    [[nodiscard]] port::Task<Verdict> check(const port::Ports* ports, std::string name,
                                            std::string password) override;

  private:
    struct Known {
        Instant until;
        std::vector<std::string> groups;
    };
    [[nodiscard]] bool recall(const std::string& key, Instant now, Verdict& answer) const;
    void remember(const std::string& key, Instant now, const Verdict& answer);
    /// Returns false if too many checks are in progress.
    [[nodiscard]] bool begin_query();
    void end_query();

    const LdapConfig config_;
    const std::string secret_;
    mutable std::mutex mutex_;
    std::map<std::string, Known> known_;
    std::size_t questions_ = 0;
};

}  // namespace dlog::daemon
