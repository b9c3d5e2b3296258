#include "sqlnode/postgres/startup_phase.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/log.h"
#include "base/sqlstate.h"
#include "guard/acceptor.h"
#include "guard/authentication.h"
#include "node/core.h"
#include "port/close_after.h"
#include "port/secure_connection.h"
#include "supervisor/databases.h"
#include "wire/messages.h"
#include "wire/output.h"
#include "wire/report.h"
#include "wire/settings.h"

namespace dlog::postgres {

namespace {

using guard::Authenticator;

/// A client may request both GSS and TLS encryption before its startup message.
constexpr int kOpeningsMax = 4;
constexpr std::size_t kAnswerBytesMax = sasl::kMessageBytesMax;
constexpr std::string_view kScram = "SCRAM-SHA-256";
constexpr std::int32_t kProtocol = 3 << 16;

/// The type codes of Authentication messages.
enum class Authentication : std::int32_t {
    kOk = 0,
    kPassword = 3,
    kSasl = 10,
    kSaslContinue = 11,
    kSaslFinal = 12,
};

wire::Error rejection(std::string_view sqlstate, std::string message, std::string hint = {}) {
    return {
        .sqlstate = std::string(sqlstate), .message = std::move(message), .hint = std::move(hint)};
}

class StartupPhase {
  public:
    StartupPhase(guard::CoreGuard& guard, CancelKeys& keys, StartupRules rules, Client client)
        : guard_(guard), keys_(keys), rules_(rules), client_(std::move(client)) {}

    [[nodiscard]] port::Task<std::optional<Client>> let_in() {
        for (int opening = 0; opening < kOpeningsMax; ++opening) {
            const Buffer body = co_await read_opening();
            const auto kind = wire::parse_opening(body.view());
            if (!kind) break;
            if (*kind == static_cast<std::int32_t>(wire::Opening::kCancel)) {
                if (const auto key = wire::parse_cancel(body.view())) keys_.cancel(*key);
                co_return std::nullopt;
            }
            const bool is_tls = *kind == static_cast<std::int32_t>(wire::Opening::kTls);
            if (is_tls || *kind == static_cast<std::int32_t>(wire::Opening::kGss)) {
                if (!co_await answer_encryption(is_tls)) co_return std::nullopt;
                continue;
            }
            const auto startup = wire::parse_startup(body.view());
            if (!startup) {
                (void)co_await reject(
                    wire::protocol_violation("the startup packet", startup.error()));
                co_return std::nullopt;
            }
            if (!co_await greet(&*startup)) co_return std::nullopt;
            co_return std::move(client_);
        }
        co_return std::nullopt;
    }

  private:
    [[nodiscard]] port::Connection& connection() { return *client_.connection; }

    port::Task<bool> send(wire::Output* output) {
        std::vector<port::OutPart> parts;
        parts.emplace_back(output->take());
        const auto sent = co_await connection().write(std::move(parts));
        co_return sent.has_value();
    }

    /// Reads `length_at` bytes, a length and the body, but no further, because the next bytes may
    /// be encrypted. Returns an empty buffer if the client disconnected or the length is invalid.
    port::Task<Buffer> read_body(std::size_t length_at, char* type, std::size_t bytes_max) {
        std::uint8_t head[wire::kHeadBytes];
        const std::size_t head_bytes = length_at + sizeof(std::uint32_t);
        const auto has_head =
            co_await port::read_exactly(connection(), MutableBytes(head).first(head_bytes));
        if (!has_head || !*has_head) co_return Buffer();
        if (type != nullptr) *type = static_cast<char>(head[0]);
        const auto length = load_big_endian<std::uint32_t>(head + length_at);
        if (length <= sizeof(length) || length > bytes_max) co_return Buffer();
        Buffer body = Buffer::allocate(length - sizeof(length));
        const auto has_body = co_await port::read_exactly(connection(), body.mutable_view());
        co_return has_body && *has_body ? std::move(body) : Buffer();
    }
    port::Task<Buffer> read_opening() { return read_body(0, nullptr, wire::kStartupBytesMax); }
    /// Reads a password or SASL response message, the only type allowed during authentication.
    port::Task<Buffer> read_answer() {
        char type = 0;
        Buffer body = co_await read_body(1, &type, kAnswerBytesMax);
        co_return type == wire::from_client::kPassword ? std::move(body) : Buffer();
    }

    port::Task<bool> answer_encryption(bool is_tls) {
        auto* const encrypting = dynamic_cast<port::Encrypting*>(guard_.encrypting_net);
        const bool is_possible = is_tls && encrypting != nullptr && !is_encrypted_;
        wire::Output output;
        output.byte(is_possible ? 'S' : 'N');
        if (!co_await send(&output)) co_return false;
        if (!is_possible) co_return true;
        client_.connection = encrypting->encrypt(std::move(client_.connection));
        auto* const secured = dynamic_cast<port::Secured*>(client_.connection.get());
        DLOG_ASSERT(secured != nullptr);
        const auto agreement = co_await secured->introduce(guard_.core.config.sign_in.limit);
        if (!agreement) {
            ++guard_.core.metrics.tls_failures;
            co_return false;
        }
        guard::count_handshake(guard_.core, *agreement);
        is_encrypted_ = true;
        subject_ = agreement->subject;
        co_return true;
    }

    /// Handles the startup message and authenticates the client. Returns false if it is rejected.
    port::Task<bool> greet(const wire::Startup* startup) {
        if (startup->major != 3) {
            co_return co_await reject(
                rejection(sqlstate::kFeatureNotSupported,
                          "unsupported frontend protocol: the server supports version 3"));
        }
        if (startup->user.empty()) {
            co_return co_await reject(rejection(sqlstate::kInvalidAuthorizationSpecification,
                                                "no user name specified in startup packet"));
        }
        for (const auto& [name, value] : startup->parameters) {
            if (name == "replication" && value != "false") {
                co_return co_await reject(rejection(sqlstate::kFeatureNotSupported,
                                                    "replication connections are not supported",
                                                    "Use a Kafka consumer to follow a topic."));
            }
        }
        if (const auto started = wire::Settings().start(startup->parameters); !started) {
            co_return co_await reject(started.error());
        }
        for (const auto& [name, value] : startup->parameters) {
            client_.parameters.emplace_back(name, value);
        }
        if (startup->minor > 0 || !startup->extensions.empty()) {
            wire::Output output;
            write_negotiation(output, *startup);
            if (!co_await send(&output)) co_return false;
        }
        if (rules_.needs_encryption && !is_encrypted_) {
            co_return co_await reject(rejection(sqlstate::kInvalidAuthorizationSpecification,
                                                "this server accepts only encrypted connections",
                                                "Connect with sslmode=require."));
        }
        if (rules_.requires_sasl) {
            if (!co_await sign_in(std::string(startup->user))) co_return false;
        } else if (!co_await name_by_certificate()) {
            co_return false;
        }
        wire::Output output;
        write_authentication(output, Authentication::kOk, {});
        // This ParameterStatus lets a client verify a discovered address (decision 0049).
        output.begin('S');
        output.c_string("dlog_cluster_id");
        output.c_string(guard_.core.shared.dir.meta.cluster_id);
        output.end();
        if (!co_await send(&output)) co_return false;
        const std::string user(startup->user);
        const std::string name(startup->database.empty() ? startup->user : startup->database);
        auto database =
            co_await supervisor::select_database(&guard_.core, client_.caller, name, user);
        if (!database) co_return co_await reject(std::move(database).error());
        client_.database = *std::move(database);
        co_return true;
    }

    /// Writes NegotiateProtocolVersion: the newest supported version and the unrecognized
    /// extensions.
    static void write_negotiation(wire::Output& output, const wire::Startup& startup) {
        output.begin('v');
        output.number(kProtocol);
        output.number(static_cast<std::int32_t>(startup.extensions.size()));
        for (const std::string_view name : startup.extensions) output.c_string(name);
        output.end();
    }

    static void write_authentication(wire::Output& output, Authentication kind,
                                     std::string_view data) {
        output.begin('R');
        output.number(static_cast<std::int32_t>(kind));
        output.text(data);
        output.end();
    }

    port::Task<bool> name_by_certificate() {
        // A tunnel or the Kafka listener may have authenticated the client already.
        if (subject_.empty() || !client_.caller.principal.is_anonymous()) co_return true;
        auto name = guard_.node.names.name_of(subject_);
        if (!name) {
            co_return co_await reject(
                rejection(sqlstate::kInvalidAuthorizationSpecification,
                          "no rule in ssl.principal.mapping.rules matches the client certificate"));
        }
        client_.caller.principal.name = *std::move(name);
        co_return true;
    }

    port::Task<bool> sign_in(std::string user) {
        // Cleartext passwords are allowed only over TLS.
        Authenticator sign_in(guard_, client_.caller.host, is_encrypted_);
        const auto offered = sign_in.mechanisms();
        const auto offers = [&](sasl::Mechanism mechanism) {
            return std::ranges::find(offered, mechanism) != offered.end();
        };
        // The LDAP directory needs the cleartext password to verify it.
        const bool is_by_password = is_encrypted_ && offers(sasl::Mechanism::kPlain) &&
                                    (guard_.core.config.sign_in.directory != nullptr ||
                                     !offers(sasl::Mechanism::kScramSha256));
        Authenticator::StepResult answer;
        if (is_by_password) {
            answer = co_await ask_password(&sign_in, user);
        } else if (offers(sasl::Mechanism::kScramSha256)) {
            answer = co_await exchange_proofs(&sign_in, user);
        } else {
            co_return co_await reject(
                rejection(sqlstate::kInvalidAuthorizationSpecification,
                          "no mechanism in sasl.enabled.mechanisms is usable on this connection",
                          "PostgreSQL clients can use SCRAM-SHA-256, or PLAIN over TLS."));
        }
        if (!answer.caller) {
            const bool is_rejected = answer.outcome == Authenticator::Outcome::kRefused;
            co_return is_rejected&& co_await reject(
                rejection(sqlstate::kInvalidPassword,
                          answer.error_message.empty() ? "login failed" : answer.error_message));
        }
        client_.caller = *std::move(answer.caller);
        client_.ends = answer.session.ends;
        co_return true;
    }

    port::Task<Authenticator::StepResult> ask_password(Authenticator* sign_in, std::string user) {
        const Authenticator::StepResult gone{.outcome = Authenticator::Outcome::kUnverifiable};
        wire::Output output;
        write_authentication(output, Authentication::kPassword, {});
        if (!co_await send(&output)) co_return gone;
        const Buffer body = co_await read_answer();
        const auto password = wire::parse_text(body.view());
        if (!password || !sign_in->begin(sasl::name_of(sasl::Mechanism::kPlain), {})) {
            co_return gone;
        }
        std::string message(1, '\0');
        message.append(user).append(1, '\0').append(*password);
        co_return co_await sign_in->answer(std::move(message));
    }

    port::Task<Authenticator::StepResult> exchange_proofs(Authenticator* sign_in,
                                                          std::string user) {
        const Authenticator::StepResult gone{.outcome = Authenticator::Outcome::kUnverifiable};
        wire::Output output;
        write_authentication(output, Authentication::kSasl, std::string(kScram) + '\0' + '\0');
        if (!co_await send(&output)) co_return gone;
        const Buffer first = co_await read_answer();
        const auto initial = wire::parse_sasl_initial(first.view());
        if (!initial || initial->mechanism != kScram ||
            !sign_in->begin(kScram, {.claimed_name = std::move(user)})) {
            co_return gone;
        }
        std::string message(initial->message);
        while (true) {
            Authenticator::StepResult answer = co_await sign_in->answer(std::move(message));
            if (answer.outcome != Authenticator::Outcome::kContinue) co_return answer;
            write_authentication(
                output, answer.caller ? Authentication::kSaslFinal : Authentication::kSaslContinue,
                answer.message);
            if (!co_await send(&output)) co_return gone;
            if (answer.caller) co_return answer;
            const Buffer next = co_await read_answer();
            if (next.empty()) co_return gone;
            message = as_text(next.view());
        }
    }

    /// Sends a fatal error to the client. Always returns false.
    port::Task<bool> reject(wire::Error error) {
        wire::Output output;
        write_report(output, wire::Severity::kFatal, error);
        (void)co_await send(&output);
        co_return false;
    }

    guard::CoreGuard& guard_;
    CancelKeys& keys_;
    const StartupRules rules_;
    Client client_;
    bool is_encrypted_ = false;
    std::string subject_;  ///< the subject of the client's certificate
};

}  // namespace

port::Task<std::optional<Client>> let_in(guard::CoreGuard* guard, CancelKeys* keys,
                                         StartupRules rules, port::ConnectionPtr connection,
                                         access::Caller caller) {
    node::Core& core = guard->core;
    // The underlying connection stays the same after a switch to TLS.
    port::Connection& below = *connection;
    const port::CloseAtStop at_stop(core.stopping, below);
    const port::CloseAfter closer(core.ports.clock, below, core.config.sign_in.limit);
    StartupPhase phase(*guard, *keys, rules,
                       {.connection = std::move(connection), .caller = std::move(caller)});
    co_return co_await phase.let_in();
}

}  // namespace dlog::postgres
