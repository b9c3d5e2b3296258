#include "alerts/receiver.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/result.h"
#include "digest/base64.h"
#include "http/request_head.h"
#include "port/clock.h"
#include "port/close_after.h"
#include "port/net.h"
#include "port/spawn.h"
#include "tls/client_identity.h"
#include "tls/secure_net.h"
#include "web/origin_policy.h"
#include "web/user_client.h"

namespace dlog::alerts {

namespace {

using Status = std::expected<int, std::string>;

constexpr std::string_view kAlertmanagerPath = "/api/v2/alerts";
constexpr std::size_t kHeadBytesMax = 64 << 10;

/// Connecting cannot be cancelled. So an attempt that is given up ends later, and owns all it uses.
struct Attempt {
    port::Ports ports;
    port::Endpoint endpoint;
    std::optional<tls::SecureNet> secure_net = {};
    std::vector<port::OutPart> request = {};
    std::optional<Status> status = {};
    port::Notifier changed = {};
    port::StopSignal given_up = {};
};

/// Reads heads until one is not an interim answer (RFC 9110 §15.2).
port::Task<Status> read_status(port::Connection* connection) {
    std::string text;
    std::array<std::uint8_t, 2'048> chunk{};
    for (std::size_t total = 0; total < kHeadBytesMax;) {
        if (text.contains("\r\n\r\n")) {
            DLOG_CO_TRY_ASSIGN(http::Answer answer, http::parse_answer(std::move(text)));
            if (answer.status / 100 != 1) co_return answer.status;
            text = std::move(answer.body);
            continue;
        }
        const auto count = co_await connection->read(chunk);
        if (!count) co_return unexpected(std::string(port::net_error_name(count.error())));
        if (*count == 0) co_return unexpected<std::string>("it hung up without an answer");
        text += as_text(ByteView(chunk).first(*count));
        total += *count;
    }
    co_return unexpected<std::string>("the head of its answer is too long");
}

port::Task<Status> exchange(Attempt* attempt) {
    port::Net& net = attempt->secure_net ? *attempt->secure_net : attempt->ports.net;
    const auto connection = co_await net.connect(attempt->endpoint);
    if (!connection) co_return unexpected(std::string(port::net_error_name(connection.error())));
    if (attempt->given_up.is_raised()) co_return unexpected<std::string>("it was given up");
    const port::CloseAtStop close(attempt->given_up, **connection);
    const auto written = co_await (*connection)->write(std::move(attempt->request));
    if (!written) co_return unexpected(std::string(port::net_error_name(written.error())));
    co_return co_await read_status(connection->get());
}

port::Task<void> run(std::shared_ptr<Attempt> attempt) {
    attempt->status = co_await exchange(attempt.get());
    attempt->changed.notify_all();
}

}  // namespace

std::string Receiver::name() const {
    return (url.is_secure ? "https://" : "http://") + url.endpoint.text();
}

std::expected<Receiver, std::string> parse_receiver(Receiver::Kind kind, std::string_view url) {
    const auto wrong = [] {
        return unexpected<std::string>(
            "a URL is http[s]://[USER:PASSWORD@]HOST[:PORT][/PATH], with %XX for blanks, commas, "
            "and the special characters of a password");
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
    const auto host = web::host_of(place);
    if (!parsed || !host) return wrong();
    // Where the port cannot be read, `parse_url` leaves it in the host.
    if (parsed->endpoint.host.contains(':') && !place.starts_with('[')) return wrong();
    receiver.url = *std::move(parsed);
    std::string& path = receiver.url.path;
    path = url.substr(end, url.find('#') - end);
    if (kind == Receiver::Kind::kAlertmanager && !path.contains(kAlertmanagerPath)) {
        if (path.ends_with('/')) path.pop_back();
        path += kAlertmanagerPath;
    }
    if (!path.starts_with('/')) path.insert(0, 1, '/');
    if (receiver.url.is_secure) {
        DLOG_TRY_ASSIGN(auto identity, tls::Identity::load_client({}));
        receiver.credentials = std::make_shared<tls::Credentials>(std::move(identity));
    }
    return receiver;
}

std::string request_head(const Receiver& receiver, std::size_t body_bytes) {
    const http::Url& url = receiver.url;
    std::string host = url.endpoint.text();
    if (url.endpoint.port == (url.is_secure ? 443 : 80)) host.erase(host.rfind(':'));
    std::string head = "POST " + url.path + " HTTP/1.1\r\nHost: " + host +
                       "\r\nUser-Agent: dlog\r\nConnection: close\r\n"
                       "Content-Type: application/json\r\nContent-Length: " +
                       std::to_string(body_bytes) + "\r\n";
    if (!receiver.authorization.empty())
        head += "Authorization: " + receiver.authorization + "\r\n";
    return head + "\r\n";
}

port::Task<Status> post(port::Ports ports, const Receiver* receiver,
                        std::shared_ptr<const std::string> body, Duration timeout,
                        port::StopSignal* stopping) {
    const auto attempt = std::make_shared<Attempt>(ports, receiver->url.endpoint);
    if (receiver->credentials != nullptr) {
        attempt->secure_net.emplace(
            ports, receiver->credentials,
            tls::SecureOptions{.complaint = "a receiver of alerts is not believed"});
    }
    attempt->request.emplace_back(Buffer::copy_of(as_bytes(request_head(*receiver, body->size()))));
    attempt->request.emplace_back(Buffer::copy_of(as_bytes(*body)));
    ports.spawn.spawn(run(attempt));
    const Instant deadline = ports.clock.now() + timeout;
    const web::OnSignal on_stop(*stopping, [&attempt] { attempt->changed.notify_all(); });
    while (!attempt->status && !stopping->is_raised() && ports.clock.now() < deadline) {
        (void)co_await attempt->changed.wait_until(ports.clock, deadline);
    }
    Status status = attempt->status.value_or(unexpected<std::string>("it did not answer in time"));
    attempt->given_up.raise();
    co_return status;
}

}  // namespace dlog::alerts
