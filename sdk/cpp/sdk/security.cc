#include "sdk/security.h"

#include <map>
#include <string>
#include <utility>

#include "base/assert.h"
#include "sasl/exchange.h"
#include "sdk/convert.h"

namespace dlog::sdk {

namespace {

std::string name_of(SecurityProtocol protocol) {
    switch (protocol) {
        case SecurityProtocol::kImplied:
            return "";
        case SecurityProtocol::kPlaintext:
            return "plaintext";
        case SecurityProtocol::kSsl:
            return "ssl";
        case SecurityProtocol::kSaslPlaintext:
            return "sasl_plaintext";
        case SecurityProtocol::kSaslSsl:
            return "sasl_ssl";
    }
    DLOG_UNREACHABLE();
}

std::string name_of(SaslMechanism mechanism) {
    switch (mechanism) {
        case SaslMechanism::kScramSha256:
            return "SCRAM-SHA-256";
        case SaslMechanism::kScramSha512:
            return "SCRAM-SHA-512";
        case SaslMechanism::kPlain:
            return "PLAIN";
        case SaslMechanism::kOauthBearer:
            return "OAUTHBEARER";
    }
    DLOG_UNREACHABLE();
}

client::AuthenticatorPtr sign_in_by(TokenSource* source) {
    return std::make_shared<client::Authenticator>(client::Authenticator{
        .mechanism = sasl::Mechanism::kOauthBearer,
        .secret = [source]() -> std::expected<std::string, std::string> {
            Result<Text> token = source->token();
            if (!token) return std::unexpected(std::string(token.error().text.view()));
            return std::string(token->view());
        }});
}

}  // namespace

Result<client::Security> security_of(const SecurityOptions& options) {
    std::map<std::string, std::string> settings;
    const auto set = [&](const char* name, std::string_view value) {
        if (!value.empty()) settings[name] = value;
    };
    set("ssl.ca.location", options.ssl_ca_location);
    set("ssl.certificate.location", options.ssl_certificate_location);
    set("ssl.key.location", options.ssl_key_location);
    if (!options.ssl_checks_host) set("ssl.endpoint.identification.algorithm", "none");
    SecurityProtocol protocol = options.protocol;
    const bool has_source = options.sasl_token_source != nullptr;
    if (has_source) {
        // The token source replaces the SASL settings, so parse only the TLS settings.
        if (protocol == SecurityProtocol::kSaslSsl) protocol = SecurityProtocol::kSsl;
        if (protocol == SecurityProtocol::kSaslPlaintext) protocol = SecurityProtocol::kPlaintext;
    } else {
        set("sasl.username", options.sasl_username);
        set("sasl.password", options.sasl_password);
        set("sasl.password.file", options.sasl_password_file);
        set("sasl.token.file", options.sasl_token_file);
        const bool signs_in = settings.lower_bound("sasl.") != settings.lower_bound("sasl/") ||
                              protocol == SecurityProtocol::kSaslPlaintext ||
                              protocol == SecurityProtocol::kSaslSsl;
        // A token file without a user name implies OAUTHBEARER, as a token source does.
        const bool has_token_only =
            settings.contains("sasl.token.file") && !settings.contains("sasl.username");
        if (signs_in && !has_token_only) set("sasl.mechanism", name_of(options.sasl_mechanism));
    }
    set("security.protocol", name_of(protocol));
    auto security = client::parse_security(settings);
    if (!security) {
        return std::unexpected(
            error_of(ErrorKind::kBadRequest, "SecurityOptions: " + security.error()));
    }
    if (has_source) security->sign_in = sign_in_by(options.sasl_token_source);
    return *std::move(security);
}

}  // namespace dlog::sdk
