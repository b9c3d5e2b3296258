#include "web/receiver.h"

#include <algorithm>
#include <utility>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/result.h"
#include "crypto/digest/base64.h"
#include "http/client.h"
#include "http/request_head.h"
#include "port/net.h"
#include "tls/client_identity.h"
#include "tls/secure_net.h"
#include "web/origin_policy.h"

namespace dlog::web {

namespace {

constexpr std::string_view kAlertmanagerPath = "/api/v2/alerts";

}  // namespace

std::string Receiver::name() const {
    return (url.is_secure ? "https://" : "http://") + url.endpoint.text();
}

std::expected<Receiver, std::string> parse_receiver_url(Receiver::Kind kind, std::string_view url) {
    const auto wrong = [] {
        return unexpected<std::string>(
            "the URL must be http[s]://[USER:PASSWORD@]HOST[:PORT][/PATH], with %XX for spaces, "
            "commas, and special characters in a password");
    };
    const bool is_printable = std::ranges::all_of(url, [](char c) { return c > ' ' && c < 0x7f; });
    if (!is_printable || !url.contains("://")) return wrong();
    const std::size_t begin = url.find("://") + 3;
    const std::size_t end = std::min(url.find_first_of("/?#", begin), url.size());
    std::string_view place = url.substr(begin, end - begin);
    Receiver receiver{.kind = kind};
    if (const std::size_t at = place.rfind('@'); at != std::string_view::npos) {
        auto user = http::decode_percent(place.substr(0, at));
        if (!user) return wrong();
        if (!user->contains(':')) *user += ':';
        receiver.authorization = "Basic " + digest::to_base64(as_bytes(*user));
        place.remove_prefix(at + 1);
    }
    auto parsed = http::parse_url(std::string(url.substr(0, begin)).append(place));
    const auto host = host_of(place);
    if (!parsed || !host) return wrong();
    // `parse_url` leaves an unparsable port in the host name.
    if (parsed->endpoint.host.contains(':') && !place.starts_with('[')) return wrong();
    receiver.url = *std::move(parsed);
    std::string& path = receiver.url.path;
    path = url.substr(end, url.find('#') - end);
    if (kind == Receiver::Kind::kAlertmanager && !path.contains(kAlertmanagerPath)) {
        if (path.ends_with('/')) path.pop_back();
        path += kAlertmanagerPath;
    }
    if (!path.starts_with('/')) path.insert(0, 1, '/');
    return receiver;
}

std::expected<Receiver, std::string> parse_receiver(Receiver::Kind kind, std::string_view url) {
    DLOG_TRY_ASSIGN(Receiver receiver, parse_receiver_url(kind, url));
    if (receiver.url.is_secure) {
        DLOG_TRY_ASSIGN(auto identity, tls::Identity::load_client({}));
        receiver.credentials = std::make_shared<tls::Credentials>(std::move(identity));
    }
    return receiver;
}

port::Task<std::expected<int, std::string>> post(port::Ports ports, const Receiver* receiver,
                                                 std::shared_ptr<const std::string> body,
                                                 Duration timeout, port::StopSignal* stopping) {
    http::Call call = http::single_call("POST", receiver->url, timeout);
    call.headers.emplace_back("Content-Type", "application/json");
    if (!receiver->authorization.empty()) {
        call.headers.emplace_back("Authorization", receiver->authorization);
    }
    call.body = Buffer::copy_of(as_bytes(*body));
    call.skips_body = true;
    call.stopping = stopping;
    std::shared_ptr<port::Net> net;
    if (receiver->credentials != nullptr) {
        net = std::make_shared<tls::SecureNet>(
            ports, receiver->credentials,
            tls::SecureOptions{.complaint = "an alert receiver is not trusted"});
    }
    // The errors of `http::fetch` include the path, which may contain a secret.
    http::Client client(ports, std::move(net));
    const auto reply = co_await client.send(std::move(call));
    if (!reply) co_return unexpected(reply.error().text);
    co_return reply->status;
}

}  // namespace dlog::web
