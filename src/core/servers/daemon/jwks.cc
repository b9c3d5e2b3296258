#include "daemon/jwks.h"

#include <cstdio>
#include <cstring>
#include <expected>
#include <utility>

#include "base/log.h"
#include "base/result.h"
#include "client/security.h"
#include "http/client.h"
#include "http/url.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "sasl/json.h"

namespace dlog::daemon {

namespace {

using Text = std::expected<std::string, std::string>;

constexpr Duration kRefreshInterval = seconds(3'600);
/// The minimum time between two fetches, however many unknown keys clients present.
constexpr Duration kFetchInterval = seconds(2);
constexpr Duration kRetryInterval = seconds(30);
constexpr Duration kKeyFetchTimeout = seconds(10);

Text read_file(const std::string& path) {
    struct Closer {
        void operator()(std::FILE* file) const { std::fclose(file); }
    };
    const std::unique_ptr<std::FILE, Closer> file(std::fopen(path.c_str(), "rb"));
    if (file == nullptr) return unexpected(path + ": " + std::strerror(errno));
    std::string text(sasl::Json::kBytesMax + 1, '\0');
    text.resize(std::fread(text.data(), 1, text.size(), file.get()));
    return text;
}

port::Task<Text> fetch(const port::Ports* ports, std::string url) {
    constexpr std::string_view kFile = "file:";
    if (url.starts_with(kFile)) {
        url.erase(0, kFile.size());
        if (url.starts_with("//")) url.erase(0, 2);
        Text text;
        co_await ports->spawn.offload([&] { text = read_file(url); });
        co_return text;
    }
    if (!url.starts_with("http")) {
        co_return unexpected(url + " must begin with file:, http:// or https://");
    }
    DLOG_CO_TRY_ASSIGN(http::Url place, http::parse_url(url));
    client::Security security;
    if (place.is_secure) security.tls.emplace();
    DLOG_CO_TRY_ASSIGN(auto opened, client::SecurePorts::open(*ports, security));
    const std::shared_ptr<client::SecurePorts> secured = std::move(opened);
    // An abandoned connection attempt ends later, so it shares ownership of the Net.
    const std::shared_ptr<port::Net> net(secured, &secured->ports().net);
    co_return co_await http::get_body(*ports, net, std::move(place), kKeyFetchTimeout);
}

port::Task<std::expected<sasl::KeySet, std::string>> fetch_keys(const port::Ports* ports,
                                                                KeyPlace place) {
    if (place.url.empty()) {
        std::string issuer = place.issuer;
        if (issuer.ends_with('/')) issuer.pop_back();
        DLOG_CO_TRY_ASSIGN(const std::string text,
                           co_await fetch(ports, issuer + "/.well-known/openid-configuration"));
        const auto about = sasl::Json::parse(text);
        const auto url = about ? about->text("jwks_uri") : std::nullopt;
        if (!url) co_return unexpected(issuer + " has no jwks_uri in its OpenID metadata");
        place.url = *url;
    }
    DLOG_CO_TRY_ASSIGN(const std::string text, co_await fetch(ports, place.url));
    auto keys = sasl::KeySet::parse(text);
    if (!keys) co_return unexpected(place.url + ": " + keys.error());
    co_return keys;
}

}  // namespace

port::Task<void> refresh_token_keys(port::Gate::Hold /*hold*/, const port::Ports* ports,
                                    port::StopSignal* stopping,
                                    std::shared_ptr<node::TokenIssuers> trust, KeyPlace place) {
    port::Clock& clock = ports->clock;
    Instant next;
    while (!stopping->is_raised()) {
        if (clock.now() >= next || trust->take_refresh_request()) {
            auto keys = co_await fetch_keys(ports, place);
            next = clock.now() + (keys ? kRefreshInterval : kRetryInterval);
            if (keys) {
                trust->replace(*std::move(keys));
            } else {
                ports->log.warn("cannot fetch the token signing keys", {{"reason", keys.error()}});
            }
            if (!co_await stopping->pause_for(clock, kFetchInterval)) co_return;
            continue;
        }
        if (!co_await stopping->pause_for(clock, milliseconds(200))) co_return;
    }
}

}  // namespace dlog::daemon
