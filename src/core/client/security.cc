#include "client/security.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <string_view>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"

namespace dlog::client {

namespace {

using sasl::Mechanism;
using Settings = std::map<std::string, std::string>;

constexpr std::size_t kSecretBytesMax = sasl::kMessageBytesMax;

constexpr std::string_view kKnown[] = {"security.protocol",
                                       "sasl.mechanism",
                                       "sasl.mechanisms",
                                       "sasl.username",
                                       "sasl.password",
                                       "sasl.password.file",
                                       "sasl.token.file",
                                       "sasl.tokenauth",
                                       "ssl.ca.location",
                                       "ssl.key.location",
                                       "ssl.certificate.location",
                                       "ssl.endpoint.identification.algorithm"};

std::string value_of(const Settings& settings, const std::string& name) {
    const auto found = settings.find(name);
    return found == settings.end() ? std::string() : found->second;
}

bool has_any(const Settings& settings, std::string_view prefix) {
    const auto first = settings.lower_bound(std::string(prefix));
    return first != settings.end() && first->first.starts_with(prefix);
}

struct Protocol {
    bool is_encrypted = false;
    bool signs_in = false;
};

std::expected<Protocol, std::string> protocol_of(const Settings& settings) {
    const std::string name = lower_ascii(value_of(settings, "security.protocol"));
    const Protocol implied{.is_encrypted = has_any(settings, "ssl."),
                           .signs_in = has_any(settings, "sasl.")};
    if (name.empty()) return implied;
    const Protocol protocol{.is_encrypted = name == "ssl" || name == "sasl_ssl",
                            .signs_in = name == "sasl_plaintext" || name == "sasl_ssl"};
    if (!protocol.is_encrypted && !protocol.signs_in && name != "plaintext") {
        return unexpected("security.protocol must be plaintext, ssl, sasl_plaintext or sasl_ssl");
    }
    // Ignoring the conflict would send a password meant for a TLS connection in plaintext.
    if (implied.is_encrypted && !protocol.is_encrypted) {
        return unexpected("security.protocol=" + name +
                          " does not use TLS, so ssl.… settings are not allowed");
    }
    if (implied.signs_in && !protocol.signs_in) {
        return unexpected("security.protocol=" + name +
                          " does not use SASL, so sasl.… settings are not allowed");
    }
    return protocol;
}

std::expected<AuthenticatorPtr, std::string> sign_in_of(const Settings& settings) {
    Authenticator how;
    const std::string token_file = value_of(settings, "sasl.token.file");
    std::string mechanism = value_of(settings, "sasl.mechanism");
    if (mechanism.empty()) mechanism = value_of(settings, "sasl.mechanisms");
    if (mechanism.empty()) {
        how.mechanism = token_file.empty() ? Mechanism::kScramSha256 : Mechanism::kOauthBearer;
    } else if (const auto known = sasl::mechanism_of(mechanism)) {
        how.mechanism = *known;
    } else {
        return unexpected(
            "sasl.mechanism must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER");
    }
    if (how.mechanism == Mechanism::kOauthBearer) {
        if (token_file.empty()) return unexpected("OAUTHBEARER requires sasl.token.file");
        how.secret = secret_in_file(token_file, /*is_private=*/false);
        return std::make_shared<Authenticator>(std::move(how));
    }
    if (const std::string is_token = value_of(settings, "sasl.tokenauth"); !is_token.empty()) {
        if (is_token != "true" || how.mechanism == Mechanism::kPlain) {
            return unexpected("sasl.tokenauth must be true, and requires a SCRAM mechanism");
        }
        how.extensions.emplace("tokenauth", is_token);
    }
    how.user = value_of(settings, "sasl.username");
    std::string password = value_of(settings, "sasl.password");
    const std::string file = value_of(settings, "sasl.password.file");
    if (how.user.empty()) return unexpected("sasl.username is required");
    if (how.user.contains('\0') || password.contains('\0')) {
        return unexpected("sasl.username and sasl.password must not contain zero bytes");
    }
    if (password.empty() == file.empty()) {
        return unexpected("set exactly one of sasl.password and sasl.password.file");
    }
    if (file.empty()) {
        how.secret = [password = std::move(password)] { return password; };
    } else {
        how.secret = secret_in_file(file, /*is_private=*/true);
    }
    return std::make_shared<Authenticator>(std::move(how));
}

}  // namespace

std::expected<Security, std::string> parse_security(const Settings& settings) {
    for (const auto& [name, value] : settings) {
        if (std::ranges::find(kKnown, name) == std::end(kKnown)) {
            return unexpected("unknown setting " + name);
        }
    }
    DLOG_TRY_ASSIGN(const Protocol protocol, protocol_of(settings));
    Security security;
    if (protocol.is_encrypted) {
        const std::string check =
            lower_ascii(value_of(settings, "ssl.endpoint.identification.algorithm"));
        if (!check.empty() && check != "https" && check != "none") {
            return unexpected("ssl.endpoint.identification.algorithm must be https or none");
        }
        security.tls = {.authority = value_of(settings, "ssl.ca.location"),
                        .certificate = value_of(settings, "ssl.certificate.location"),
                        .key = value_of(settings, "ssl.key.location"),
                        .checks_host = check != "none"};
    }
    if (protocol.signs_in) {
        DLOG_TRY_ASSIGN(security.sign_in, sign_in_of(settings));
    }
    return security;
}

Secret secret_in_file(std::string path, bool is_private) {
    return [path = std::move(path), is_private]() -> std::expected<std::string, std::string> {
        if (is_private) DLOG_TRY(tls::check_secret_file(path));
        struct Closer {
            void operator()(std::FILE* file) const { std::fclose(file); }
        };
        const std::unique_ptr<std::FILE, Closer> file(std::fopen(path.c_str(), "rb"));
        if (file == nullptr) {
            return unexpected("cannot read " + path + ": " + std::strerror(errno));
        }
        std::string text(kSecretBytesMax + 1, '\0');
        text.resize(std::fread(text.data(), 1, text.size(), file.get()));
        if (text.size() > kSecretBytesMax) return unexpected(path + " is too long for a secret");
        if (text.ends_with('\n')) text.pop_back();
        if (text.ends_with('\r')) text.pop_back();
        if (text.empty()) return unexpected(path + " is empty");
        if (text.contains('\0')) return unexpected(path + " contains a zero byte");
        return text;
    };
}

SecurePorts::SecurePorts(const port::Ports& ports, std::unique_ptr<tls::SecureNet> net,
                         AuthenticatorPtr sign_in)
    : net_(std::move(net)),
      ports_{.clock = ports.clock,
             .disk = ports.disk,
             .net = net_ == nullptr ? ports.net : *net_,
             .spawn = ports.spawn,
             .entropy = ports.entropy,
             .log = ports.log},
      sign_in_(std::move(sign_in)) {}

std::expected<std::unique_ptr<SecurePorts>, std::string> SecurePorts::open(
    const port::Ports& ports, const Security& security) {
    std::unique_ptr<tls::SecureNet> net;
    if (security.tls) {
        DLOG_TRY_ASSIGN(auto identity, tls::Identity::load_client(*security.tls));
        net = std::make_unique<tls::SecureNet>(
            ports, std::make_shared<tls::Credentials>(std::move(identity)),
            tls::SecureOptions{.complaint = "TLS with a broker failed"});
    }
    return std::unique_ptr<SecurePorts>(new SecurePorts(ports, std::move(net), security.sign_in));
}

void SecurePorts::prepare(ConnectionConfig& config) const {
    config.sign_in = sign_in_;
    if (net_ != nullptr) config.why_denied = [net = net_.get()] { return net->last_fault(); };
}

}  // namespace dlog::client
