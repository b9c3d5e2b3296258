/// Registers verified topics and per-key encryption with the node.
#include "daemon/feature.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "atrest/kms/hsm_key.h"
#include "base/result.h"
#include "daemon/lists.h"
#include "http/client.h"
#include "http/url.h"
#include "kafka/gateway.h"
#include "merkle/keys.h"
#include "node/core.h"
#include "proofs/node/handlers.h"
#include "proofs/node/keyrings/keyrings.h"
#include "proofs/node/ledger/ledgers.h"
#include "proofs/node/proof_route.h"
#include "proofs/node/signing_hsm.h"
#include "reactor/reactor.h"
#include "tls/client_identity.h"
#include "tls/secure_net.h"

namespace dlog::proofs {

namespace {

void add_parts(node::Core& core) {
    core.parts.add_as<node::ValueKeys, keyrings::Keyrings>(core);
    core.parts.add<ledger::Ledgers>(core);
    kafka::Gateway& gateway = core.part<kafka::Gateway>();
    using enum protocol::ApiKey;
    gateway.set_feature_handler(kProveRecord, kafka::handle_prove_record);
    gateway.set_feature_handler(kProveLeaves, kafka::handle_prove_leaves);
    gateway.set_feature_handler(kRotateLogKey, kafka::handle_rotate_log_key);
    gateway.set_feature_handler(kForgetKeys, kafka::handle_forget_keys);
    gateway.set_feature_handler(kExportSecrets, kafka::handle_export_secrets);
    gateway.set_feature_handler(kImportSecrets, kafka::handle_import_secrets);
    gateway.set_feature_handler(kCopyKeyring, kafka::handle_copy_keyring);
    gateway.set_feature_handler(kAppendLeaves, kafka::handle_append_leaves);
}

std::vector<daemon::ConfigKey> feature_settings() {
    using daemon::KeyType;
    return {
        {.name = "proofs.witnesses",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "KEY@URL,...",
         .documentation = "External witnesses (`dlog witness`) that cosign the checkpoints of "
                          "verified topics. Must be the same on all nodes."},
        {.name = "proofs.witnesses.required",
         .type = KeyType::kInteger,
         .default_value = "0",
         .value_name = "N",
         .documentation = "How many of `proofs.witnesses` must cosign. With fewer signatures, no "
                          "checkpoint or receipt is issued.",
         .maximum = 30},
        {.name = "proofs.ml.dsa",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation =
             "Adds a post-quantum ML-DSA-87 signature to the checkpoints that this node issues."},
        {.name = "proofs.checkpoints.interval.ms",
         .type = KeyType::kInteger,
         .default_value = "10000",
         .value_name = "MS",
         .documentation = "How often each log's latest checkpoint is written to the "
                          "`__checkpoints` topic, which other programs can verify. 0 disables it.",
         .maximum = 86'400'000},
        {.name = "proofs.checkpoints.witnesses",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "KEY@URL,...",
         .documentation = "Witnesses that cosign the `__checkpoints` log. Any "
                          "c2sp.org/tlog-witness server works."},
        {.name = "proofs.checkpoints.witnesses.required",
         .type = KeyType::kInteger,
         .default_value = "0",
         .value_name = "N",
         .documentation = "How many witnesses must cosign a checkpoint of `__checkpoints` before "
                          "it is published.",
         .maximum = 30},
        {.name = "proofs.signing.key",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "URI",
         .documentation = "PKCS#11 URIs of Ed25519 keys that sign verified topics. `dlog cluster "
                          "rotate-key` switches the cluster to the first one."},
        {.name = "proofs.node.key",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "URI",
         .documentation = "The PKCS#11 URI of the Ed25519 key with which this node countersigns "
                          "checkpoints. Default: the file `witness.key` in the data directory."},
    };
}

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

std::unexpected<daemon::ConfigError> invalid_setting(std::string_view setting, std::string reason) {
    return unexpected(daemon::ConfigError{std::string(setting) + ": " + std::move(reason)});
}

daemon::ConfigResult<node::ExternalWitnesses::Place> parse_witness_address(std::string_view setting,
                                                                           std::string_view part) {
    const std::size_t at = part.find("@http");
    if (at == std::string_view::npos) {
        return invalid_setting(setting,
                               "expected KEY@URL, as in "
                               "example.com/w1+1a2b3c4d+BAbc...=@https://example.com/w1, not \"" +
                                   std::string(part) + '"');
    }
    const auto key = merkle::VerifierKey::parse(part.substr(0, at));
    if (!key) return invalid_setting(setting, key.error().reason);
    if (key->kind() != merkle::KeyKind::kWitness) {
        return invalid_setting(setting, key->text() + " is a log key, not a witness key");
    }
    std::string url(part.substr(at + 1));
    while (url.ends_with('/')) url.pop_back();
    if (const auto place = http::parse_url(url); !place)
        return invalid_setting(setting, place.error());
    return node::ExternalWitnesses::Place{.key = key->text(), .url = std::move(url)};
}

daemon::ConfigResult<node::ExternalWitnesses> parse_witnesses(const daemon::Config& config,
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

daemon::ConfigResult<node::ProofConfig> make_proof_config(const daemon::Config& config) {
    node::ProofConfig proofs{.checkpoints_interval =
                                 milliseconds(config.integer("proofs.checkpoints.interval.ms"))};
    DLOG_TRY_ASSIGN(proofs.witnesses, parse_witnesses(config, "proofs.witnesses"));
    DLOG_TRY_ASSIGN(proofs.checkpoints_witnesses,
                    parse_witnesses(config, "proofs.checkpoints.witnesses"));
    proofs.signs_with_ml_dsa = config.boolean("proofs.ml.dsa");
    for (const char* const setting : {"proofs.signing.key", "proofs.node.key"}) {
        for (const std::string& uri : daemon::parts_of(config.text(setting))) {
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

class NodeService final : public daemon::Service {
  public:
    Outcome open(const daemon::Process* process, node::NodeConfig* node) override {
        node->proofs.hsm = &hsm_.emplace(process->reactor.ports(CoreId{0}), process->config);
        co_return {};
    }
    std::vector<web::Route> attach(const daemon::Host& host) override {
        return {proof_route(host.home)};
    }
    port::Task<void> cancel() override {
        if (hsm_) co_await hsm_->stop();
    }

  private:
    std::optional<SigningHsm> hsm_;
};

daemon::ServiceResult configure(daemon::Setup& setup) {
    DLOG_TRY_ASSIGN(setup.node.proofs, make_proof_config(setup.config));
    return std::make_unique<NodeService>();
}

}  // namespace

daemon::Feature node_feature() {
    return {.settings = feature_settings, .add_parts = add_parts, .configure = configure};
}

}  // namespace dlog::proofs
