#include "server/proof_settings.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "http/client.h"
#include "http/url.h"
#include "kms/hsm_key.h"
#include "proof/keys.h"
#include "server/lists.h"
#include "tls/client_identity.h"
#include "tls/secure_net.h"

namespace dlog::server {

namespace {

class Poster final : public node::HttpPoster {
  public:
    /// `credentials` is null if no witness uses HTTPS.
    explicit Poster(tls::CredentialsPtr credentials) : credentials_(std::move(credentials)) {}

    port::Task<std::expected<PostResponse, std::string>> post(const port::Ports* ports,
                                                              std::string url, std::string body,
                                                              Duration timeout) override {
        DLOG_CO_TRY_ASSIGN(http::Url place, http::parse_url(url));
        http::Call call = http::single_call("POST", place, timeout);
        call.headers.emplace_back("Content-Type", "text/plain; charset=utf-8");
        call.body = Buffer::copy_of(as_bytes(body));
        std::shared_ptr<port::Net> net;
        if (place.is_secure) {
            net = std::make_shared<tls::SecureNet>(
                *ports, credentials_,
                tls::SecureOptions{.complaint = "witness TLS handshake failed"});
        }
        DLOG_CO_TRY_ASSIGN(http::Reply reply, co_await http::fetch(*ports, net, std::move(call)));
        co_return PostResponse{.status = reply.status, .body = std::move(reply.body)};
    }

  private:
    const tls::CredentialsPtr credentials_;
};

std::unexpected<ConfigError> invalid_setting(std::string_view setting, std::string reason) {
    return unexpected(ConfigError{std::string(setting) + ": " + std::move(reason)});
}

ConfigResult<node::ExternalWitnesses::Place> parse_witness_address(std::string_view setting,
                                                                   std::string_view part) {
    const std::size_t at = part.find("@http");
    if (at == std::string_view::npos) {
        return invalid_setting(setting,
                               "expected KEY@URL, as in "
                               "example.com/w1+1a2b3c4d+BAbc...=@https://example.com/w1, not \"" +
                                   std::string(part) + '"');
    }
    const auto key = proof::VerifierKey::parse(part.substr(0, at));
    if (!key) return invalid_setting(setting, key.error().reason);
    if (key->kind() != proof::KeyKind::kWitness) {
        return invalid_setting(setting, key->text() + " is a log key, not a witness key");
    }
    std::string url(part.substr(at + 1));
    while (url.ends_with('/')) url.pop_back();
    if (const auto place = http::parse_url(url); !place)
        return invalid_setting(setting, place.error());
    return node::ExternalWitnesses::Place{.key = key->text(), .url = std::move(url)};
}

ConfigResult<node::ExternalWitnesses> parse_witnesses(const Config& config,
                                                      const std::string& setting) {
    node::ExternalWitnesses witnesses;
    std::string_view list = config.text(setting);
    while (!list.empty()) {
        const std::size_t end = std::min(list.find(','), list.size());
        DLOG_TRY_ASSIGN(node::ExternalWitnesses::Place place,
                        parse_witness_address(setting, list.substr(0, end)));
        list.remove_prefix(std::min(end + 1, list.size()));
        const auto is_same = [&](const auto& other) {
            return other.key == place.key || other.url == place.url;
        };
        if (std::ranges::any_of(witnesses.places, is_same)) {
            return invalid_setting(setting, place.key + " or its URL is listed twice");
        }
        witnesses.places.push_back(std::move(place));
    }
    const std::string required = setting + ".required";
    witnesses.required = static_cast<std::size_t>(config.integer(required));
    if (witnesses.required > witnesses.places.size()) {
        return invalid_setting(required, "it is " + std::to_string(witnesses.required) + ", but " +
                                             setting + " lists only " +
                                             std::to_string(witnesses.places.size()));
    }
    return witnesses;
}

bool is_secure(const node::ExternalWitnesses& witnesses) {
    return std::ranges::any_of(witnesses.places,
                               [](const auto& place) { return place.url.starts_with("https:"); });
}

}  // namespace

ConfigResult<node::ProofConfig> make_proof_config(const Config& config) {
    node::ProofConfig proofs{.checkpoints_interval =
                                 milliseconds(config.integer("proofs.checkpoints.interval.ms"))};
    DLOG_TRY_ASSIGN(proofs.witnesses, parse_witnesses(config, "proofs.witnesses"));
    DLOG_TRY_ASSIGN(proofs.checkpoints_witnesses,
                    parse_witnesses(config, "proofs.checkpoints.witnesses"));
    proofs.signs_with_ml_dsa = config.boolean("proofs.ml.dsa");
    for (const char* const setting : {"proofs.signing.key", "proofs.node.key"}) {
        for (const std::string& uri : parts_of(config.text(setting))) {
            if (const auto valid = kms::check_pkcs11_uri(uri); !valid)
                return invalid_setting(setting, valid.error());
        }
    }
    if (proofs.signs_with_ml_dsa && config.is_set("proofs.signing.key"))
        return invalid_setting("proofs.ml.dsa", "it cannot be combined with proofs.signing.key");
    if (proofs.signs_with_ml_dsa) {
        const auto probe =
            digest::SigningKey::of_ml_dsa_87(digest::Bytes(digest::SigningKey::kSeedBytes));
        if (!probe) return invalid_setting("proofs.ml.dsa", probe.error());
    }
    tls::CredentialsPtr credentials;
    if (is_secure(proofs.witnesses) || is_secure(proofs.checkpoints_witnesses)) {
        auto identity = tls::Identity::load_client({});
        if (!identity) return invalid_setting("proofs.witnesses", identity.error());
        credentials = std::make_shared<tls::Credentials>(*std::move(identity));
    }
    proofs.poster = std::make_shared<Poster>(std::move(credentials));
    return proofs;
}

}  // namespace dlog::server
