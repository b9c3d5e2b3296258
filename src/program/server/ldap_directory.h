/// A directory that is asked by LDAP whether a password is a user's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/time.h"
#include "ldap/exchange.h"
#include "node/user_directory.h"
#include "port/net.h"
#include "tls/credentials.h"

namespace dlog::server {

struct LdapConfig {
    enum class Encryption : std::uint8_t { kNone, kFromStart, kStartTls };
    /// Asked in this order: the next one if one cannot be reached.
    std::vector<port::Endpoint> servers;
    Encryption encryption = Encryption::kNone;
    /// The authorities that may sign the servers' certificates; null without encryption.
    tls::CredentialsPtr credentials;
    ldap::Plan plan;
    /// How long a good answer is remembered.
    Duration remembered = seconds(60);
};

/// Each question has a connection of its own, and at most kQuestionsMax are under way.
class LdapDirectory final : public node::UserDirectory {
  public:
    static constexpr std::size_t kQuestionsMax = 64;

    /// `secret` are random bytes: what is remembered is found by a keyed hash of name and password.
    LdapDirectory(LdapConfig config, std::string secret)
        : config_(std::move(config)), secret_(std::move(secret)) {}

    [[nodiscard]] port::Task<Answer> check(const port::Ports* ports, std::string name,
                                           std::string password) override;

  private:
    struct Known {
        Instant until;
        std::vector<std::string> groups;
    };
    [[nodiscard]] bool recall(const std::string& key, Instant now, Answer& answer) const;
    void remember(const std::string& key, Instant now, const Answer& answer);
    /// False when too many are under way.
    [[nodiscard]] bool begin_question();
    void end_question();

    const LdapConfig config_;
    const std::string secret_;
    mutable std::mutex mutex_;
    std::map<std::string, Known> known_;
    std::size_t questions_ = 0;
};

}  // namespace dlog::server
