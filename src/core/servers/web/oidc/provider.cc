#include "web/oidc/provider.h"

#include <memory>
#include <utility>

#include "base/hex.h"
#include "base/result.h"
#include "base/text.h"
#include "crypto/digest/base64.h"
#include "crypto/digest/hash.h"
#include "port/spawn.h"
#include "tls/credentials.h"
#include "tls/secure_net.h"

namespace dlog::oidc {

namespace {

constexpr Duration kRequestTimeout = seconds(10);
constexpr std::size_t kErrorBytesMax = 300;

}  // namespace

Result<http::Url> parse_private_url(const std::string& url) {
    DLOG_TRY_ASSIGN(http::Url parsed, http::parse_url(url));
    const std::string& host = parsed.endpoint.host;
    const bool is_local = host == "localhost" || host == "127.0.0.1" || host == "::1";
    if (url.starts_with("https://") || (url.starts_with("http://") && is_local)) return parsed;
    return unexpected(printable(url) + " must start with https://");
}

void add_code_challenge(http::Fields& fields, std::string_view verifier) {
    const digest::Bytes hash = digest::hash_of(digest::Hash::kSha256, as_bytes(verifier));
    fields.emplace_back("code_challenge", digest::to_base64url(hash));
    fields.emplace_back("code_challenge_method", "S256");
}

std::string form_encoded(const http::Fields& fields) {
    std::string text;
    for (const auto& [name, value] : fields) {
        if (!value.empty()) text += (text.empty() ? "" : "&") + name + '=' + percent_encoded(value);
    }
    return text;
}

port::Task<Result<sasl::Json>> request(port::Ports ports, std::string url, http::Fields form,
                                       tls::ClientFiles trust) {
    DLOG_CO_TRY_ASSIGN(const http::Url parsed, parse_private_url(url));
    http::Call call = http::single_call(form.empty() ? "GET" : "POST", parsed, kRequestTimeout);
    call.reply_bytes_max = sasl::Json::kBytesMax;
    if (!form.empty()) {
        call.headers.emplace_back("Content-Type", "application/x-www-form-urlencoded");
        call.body = Buffer::copy_of(as_bytes(form_encoded(form)));
    }
    std::shared_ptr<port::Net> net;
    if (parsed.is_secure) {
        // Loading the system's authorities is too slow for the event loop.
        std::optional<decltype(tls::Identity::load_client(trust))> identity;
        co_await ports.spawn.offload([&] { identity.emplace(tls::Identity::load_client(trust)); });
        DLOG_CO_TRY(*identity);
        net = std::make_shared<tls::SecureNet>(
            ports, std::make_shared<tls::Credentials>(**std::move(identity)),
            tls::SecureOptions{.complaint = "TLS handshake with the identity provider failed"});
    }
    http::Client client(ports, net);
    const auto sent = co_await client.send(std::move(call));
    if (!sent) co_return unexpected(printable(url) + ": " + sent.error().text);
    const http::Reply& reply = *sent;
    const auto json = sasl::Json::parse(reply.body.empty() ? "{}" : reply.body);
    if (const auto code = json ? json->text("error") : std::nullopt) {
        const std::string text =
            *code + ": " + json->text("error_description").value_or("rejected");
        co_return unexpected(printable(text.substr(0, kErrorBytesMax)));
    }
    if (json && reply.status == 200) co_return *json;
    co_return unexpected(printable(url) + " sent an unexpected response with status " +
                         std::to_string(reply.status));
}

port::Task<Result<Endpoints>> discover(port::Ports ports, std::string issuer) {
    const std::string url =
        issuer + (issuer.ends_with('/') ? "" : "/") + ".well-known/openid-configuration";
    DLOG_CO_TRY_ASSIGN(const sasl::Json metadata, co_await request(ports, url));
    const auto text = [&](const char* name) { return metadata.text(name).value_or(""); };
    if (text("issuer") != issuer)
        co_return unexpected(printable(url + " is for the issuer " + text("issuer")));
    co_return Endpoints{.authorization = text("authorization_endpoint"),
                        .token = text("token_endpoint"),
                        .device_authorization = text("device_authorization_endpoint"),
                        .revocation = text("revocation_endpoint")};
}

}  // namespace dlog::oidc
