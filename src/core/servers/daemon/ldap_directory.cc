#include "daemon/ldap_directory.h"

#include <expected>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "crypto/digest/hash.h"
#include "daemon/ldap/ber.h"
#include "daemon/ldap/message.h"
#include "port/clock.h"
#include "port/close_after.h"
#include "port/spawn.h"
#include "port/sync.h"
#include "tls/secure_net.h"

namespace dlog::daemon {

namespace {

using port::NetError;
using port::NetResult;
using port::Task;
using DirectoryResult = node::UserDirectory::Verdict;

/// The timeout per server. A client waits at most 10 s for authentication.
constexpr Duration kLdapTimeout = seconds(4);
constexpr std::size_t kKnownMax = 10'000;
constexpr std::size_t kReadBytes = 4 << 10;

/// Sends and receives LDAP messages on a connection.
class Conversation {
  public:
    explicit Conversation(port::Connection& connection) : connection_(connection) {}

    Task<NetResult<void>> send(std::string message) {
        std::vector<port::OutPart> parts;
        parts.emplace_back(Buffer::copy_of(as_bytes(message)));
        co_return co_await connection_.write(std::move(parts));
    }

    /// The error is a message for the log.
    Task<std::expected<ldap::Response, std::string>> receive() {
        while (true) {
            const ldap::Extent extent = ldap::extent_of(unread_);
            const std::size_t size = extent.header_bytes + extent.content_bytes;
            if (extent.kind == ldap::Extent::Kind::kMalformed || size > ldap::kMessageBytesMax) {
                co_return unexpected<std::string>("the server's response is not LDAP");
            }
            if (extent.kind == ldap::Extent::Kind::kKnown && unread_.size() >= size) {
                const std::string message = unread_.substr(0, size);
                unread_.erase(0, size);
                auto response = ldap::parse_response(message);
                if (!response) co_return unexpected("invalid response: " + response.error());
                co_return response;
            }
            std::uint8_t bytes[kReadBytes];
            const auto count = co_await connection_.read(bytes);
            if (!count) co_return unexpected(std::string(port::net_error_name(count.error())));
            if (*count == 0) co_return unexpected<std::string>("the server closed the connection");
            unread_.append(reinterpret_cast<const char*>(bytes), *count);
        }
    }

  private:
    port::Connection& connection_;
    std::string unread_;
};

/// Opens plaintext connections and negotiates StartTLS (RFC 4511 §4.14). A SecureNet layered on top
/// performs the TLS handshake on each connection that `connect` returns.
class StartTlsNet final : public port::Net {
  public:
    explicit StartTlsNet(port::Net& inner) : inner_(inner) {}

    Task<NetResult<port::ListenerPtr>> listen(port::Endpoint /*endpoint*/) override {
        co_return std::unexpected(NetError::kDenied);
    }
    Task<NetResult<port::ConnectionPtr>> connect(port::Endpoint endpoint) override {
        auto connected = co_await inner_.connect(std::move(endpoint));
        if (!connected) co_return connected;
        Conversation conversation(**connected);
        DLOG_CO_TRY(co_await conversation.send(ldap::start_tls_request(1)));
        const auto response = co_await conversation.receive();
        const bool is_ready = response && response->kind == ldap::Kind::kExtended &&
                              response->code == ldap::ResultCode::kSuccess;
        if (!is_ready) co_return std::unexpected(NetError::kRefused);
        co_return connected;
    }
    [[nodiscard]] bool adopt(port::Connection& /*connection*/) override { return false; }

  private:
    port::Net& inner_;
};

port::Ports with_net(const port::Ports& ports, port::Net& net) {
    return {.clock = ports.clock,
            .disk = ports.disk,
            .net = net,
            .spawn = ports.spawn,
            .entropy = ports.entropy,
            .log = ports.log};
}

/// The shared state of one LDAP query. If the caller times out, the query finishes in the
/// background.
struct LdapLookup {
    LdapLookup(const port::Ports& core, const LdapConfig& how) : ports(core), config(how) {}

    const port::Ports ports;
    const LdapConfig config;
    StartTlsNet start_tls{ports.net};
    std::optional<tls::SecureNet> secure;
    std::optional<DirectoryResult> answer;
    port::Notifier done;

    [[nodiscard]] port::Net& net() {
        if (config.encryption == LdapConfig::Encryption::kNone) return ports.net;
        if (!secure) {
            const bool starts = config.encryption == LdapConfig::Encryption::kStartTls;
            secure.emplace(
                starts ? with_net(ports, start_tls) : ports, config.credentials,
                tls::SecureOptions{.complaint = "TLS handshake with an LDAP server failed"});
        }
        return *secure;
    }
};

DirectoryResult unavailable(std::string reason) {
    return {.kind = DirectoryResult::Kind::kUnavailable, .groups = {}, .reason = std::move(reason)};
}

DirectoryResult answer_of(ldap::Outcome outcome) {
    using Kind = ldap::Outcome::Kind;
    if (outcome.kind == Kind::kFault) return unavailable(std::move(outcome.reason));
    return {.kind = outcome.kind == Kind::kGood ? DirectoryResult::Kind::kGood
                                                : DirectoryResult::Kind::kRefused,
            .groups = std::move(outcome.groups),
            .reason = std::move(outcome.reason)};
}

Task<DirectoryResult> query_directory(std::shared_ptr<LdapLookup> question, port::Endpoint server,
                                      std::string name, std::string password) {
    auto connection = co_await question->net().connect(std::move(server));
    if (!connection) {
        co_return unavailable(std::string(port::net_error_name(connection.error())));
    }
    const port::CloseAfter limit(question->ports.clock, **connection, kLdapTimeout);
    Conversation conversation(**connection);
    ldap::Exchange dialogue(question->config.plan, std::move(name), std::move(password));
    ldap::Exchange::Step step = dialogue.begin();
    while (!step.outcome) {
        if (!step.message.empty()) {
            const auto sent = co_await conversation.send(std::move(step.message));
            if (!sent) co_return unavailable(std::string(port::net_error_name(sent.error())));
        }
        const auto response = co_await conversation.receive();
        if (!response) co_return unavailable(response.error());
        step = dialogue.step(*response);
    }
    co_return answer_of(*std::move(step.outcome));
}

Task<void> run_directory_query(std::shared_ptr<LdapLookup> question, port::Endpoint server,
                               std::string name, std::string password) {
    question->answer =
        co_await query_directory(question, std::move(server), std::move(name), std::move(password));
    question->done.notify_all();
}

}  // namespace

Task<DirectoryResult> LdapDirectory::check(const port::Ports* ports, std::string name,
                                           std::string password) {
    DLOG_ASSERT(!name.empty() && !password.empty());
    port::Clock& clock = ports->clock;
    const digest::Bytes hash =
        digest::hmac(digest::Hash::kSha256, as_bytes(secret_), as_bytes(name + '\0' + password));
    const std::string key(as_text(hash));
    DirectoryResult answer;
    if (recall(key, clock.now(), answer)) co_return answer;
    if (!begin_query()) co_return unavailable("too many pending LDAP authentications");
    for (const port::Endpoint& server : config_.servers) {
        const Instant deadline = clock.now() + kLdapTimeout;
        auto question = std::make_shared<LdapLookup>(*ports, config_);
        ports->spawn.spawn(run_directory_query(question, server, name, password));
        while (!question->answer) {
            if (!co_await question->done.wait_until(clock, deadline)) break;
        }
        answer = question->answer
                     ? *std::move(question->answer)
                     : unavailable(std::string(port::net_error_name(NetError::kTimedOut)));
        if (answer.kind != DirectoryResult::Kind::kUnavailable) break;
        ports->log.warn("an LDAP server is unavailable for authentication",
                        {{"server", server.text()}, {"reason", answer.reason}});
    }
    end_query();
    if (answer.kind == DirectoryResult::Kind::kGood) remember(key, clock.now(), answer);
    co_return answer;
}

bool LdapDirectory::recall(const std::string& key, Instant now, DirectoryResult& answer) const {
    const std::lock_guard lock(mutex_);
    const auto found = known_.find(key);
    if (found == known_.end() || found->second.until <= now) return false;
    answer = {.kind = DirectoryResult::Kind::kGood, .groups = found->second.groups, .reason = {}};
    return true;
}

void LdapDirectory::remember(const std::string& key, Instant now, const DirectoryResult& answer) {
    if (config_.remembered.ns <= 0) return;
    const std::lock_guard lock(mutex_);
    if (known_.size() >= kKnownMax) {
        std::erase_if(known_, [now](const auto& one) { return one.second.until <= now; });
    }
    if (known_.size() >= kKnownMax) known_.clear();
    known_[key] = {.until = now + config_.remembered, .groups = answer.groups};
}

bool LdapDirectory::begin_query() {
    const std::lock_guard lock(mutex_);
    if (questions_ >= kQueriesMax) return false;
    ++questions_;
    return true;
}

void LdapDirectory::end_query() {
    const std::lock_guard lock(mutex_);
    DLOG_ASSERT(questions_ > 0);
    --questions_;
}

}  // namespace dlog::daemon
