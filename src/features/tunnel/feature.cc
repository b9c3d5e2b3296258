/// Registers the WireGuard gateway with the node.
#include "daemon/feature.h"

#include <arpa/inet.h>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "daemon/config_keys.h"
#include "daemon/executable.h"
#include "node/hosts.h"
#include "reactor/loop.h"
#include "reactor/process.h"
#include "tunnel/service.h"

namespace dlog::tunnel {

namespace {

std::vector<daemon::ConfigKey> feature_settings() {
    using daemon::KeyType;
    return {
        {.name = "wireguard",
         .type = KeyType::kEndpoint,
         .default_value = "",
         .value_name = "HOST:PORT",
         .documentation = "Runs a WireGuard gateway, which peers reach at this UDP address. It "
                          "listens on all interfaces."},
        {.name = "wireguard.address",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "ADDRESS",
         .documentation =
             "The node's IPv4 address in the tunnel. Default: 10.77.0.N for the node ID N."},
        {.name = "wireguard.listen.port",
         .type = KeyType::kInteger,
         .default_value = "0",
         .value_name = "PORT",
         .documentation =
             "The local UDP port behind a port mapping; 0 for the port in `wireguard`.",
         .maximum = 65'534},
        {.name = "wireguard.hybrid",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "Also accepts peers whose pre-shared key is renewed by ML-KEM-1024."},
        {.name = "wireguard.obfuscation",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation =
             "Obfuscates and pads the tunnel's datagrams. Stock WireGuard then cannot connect."},
        {.name = "wireguard.hop.ports",
         .type = KeyType::kInteger,
         .default_value = "0",
         .value_name = "N",
         .documentation = "The number of UDP ports among which peers hop; 0 disables port hopping.",
         .maximum = 16},
        {.name = "wireguard.key.lifetime.ms",
         .type = KeyType::kInteger,
         .default_value = "180000",
         .value_name = "MS",
         .documentation = "A hybrid tunnel closes if its key is not renewed for this time.",
         .minimum = 1'000,
         .maximum = 86'400'000},
        {.name = "wireguard.stale.ms",
         .type = KeyType::kInteger,
         .default_value = "120000",
         .value_name = "MS",
         .documentation =
             "The gateway disconnects all peers if it cannot read their list for this time.",
         .minimum = 4'000,
         .maximum = 86'400'000},
    };
}

daemon::ConfigResult<std::string> gateway_address(const daemon::Config& config) {
    std::string address = config.text("wireguard.address");
    if (address.empty()) address = "10.77.0." + std::to_string(config.integer("node.id"));
    std::array<std::uint8_t, 4> octets{};
    const bool is_valid = ::inet_pton(AF_INET, address.c_str(), octets.data()) == 1 &&
                          octets[0] != 0 && octets[0] != 127 && octets[0] < 224 && octets[2] == 0 &&
                          octets[3] != 0 && octets[3] != 255;
    if (is_valid) return address;
    return unexpected(daemon::ConfigError{
        "the gateway cannot have the address " + address +
        ": set wireguard.address to one from A.B.0.1 to A.B.0.254, such as 10.77.0.1"});
}

std::vector<std::string> gateway_arguments(const daemon::Config& config, const Settings& settings) {
    const auto number = [&](std::string_view key) { return std::to_string(config.integer(key)); };
    std::vector<std::string> arguments = {
        "serve",
        "--data-dir=" + config.text("data.dir"),
        "--node-id=" + number("node.id"),
        "--endpoint=" + config.text("wireguard"),
        "--address=" + settings.address,
        std::string("--services=kafka") + (settings.has_postgres ? ",postgres" : "") +
            (settings.has_http ? ",http" : ""),
        "--key-lifetime=" + number("wireguard.key.lifetime.ms") + "ms",
        "--stale-after=" + number("wireguard.stale.ms") + "ms",
        "--listen-port=" + number("wireguard.listen.port"),
        "--hop-ports=" + number("wireguard.hop.ports")};
    if (config.boolean("wireguard.hybrid")) arguments.emplace_back("--hybrid");
    if (config.boolean("wireguard.obfuscation")) arguments.emplace_back("--obfuscate");
    return arguments;
}

daemon::ConfigResult<std::optional<Settings>> make_wireguard_settings(
    const daemon::Config& config) {
    if (!config.is_set("wireguard")) {
        const std::string key = config.first_changed("wireguard.");
        if (key.empty()) return std::nullopt;
        return unexpected(daemon::ConfigError{
            key + " is set, but the node has no gateway: add --wireguard HOST:PORT"});
    }
    port::Endpoint endpoint;
    if (!port::parse_endpoint(config.text("wireguard"), endpoint) || endpoint.port == 0 ||
        node::is_wildcard_address(endpoint.host)) {
        return unexpected(
            daemon::ConfigError{"wireguard is " + config.text("wireguard") +
                                ": specify the host and UDP port at which peers reach this "
                                "node, such as a.example.org:51820"});
    }
    Settings settings{.has_postgres = config.text("postgres") != "off",
                      .has_http = config.text("http") != "off"};
    DLOG_TRY_ASSIGN(settings.address, gateway_address(config));
    auto program = daemon::find_tunnel_program();
    if (!program) return unexpected(daemon::ConfigError{std::move(program).error()});
    const reactor::Command command{.program = *std::move(program),
                                   .arguments = gateway_arguments(config, settings),
                                   .stream_count = 1};
    settings.launcher = [command] {
        return reactor::start_process(*reactor::Loop::current(), command);
    };
    return settings;
}

class NodeService final : public daemon::Service {
  public:
    explicit NodeService(Settings settings) : settings_(std::move(settings)) {}

    std::vector<web::Route> attach(const daemon::Host& host) override {
        home_ = &host.home;
        return {};
    }
    Outcome listen(web::Gateway* http) override {
        gateway_.emplace(*home_, *http, settings_);
        co_return {};
    }
    port::Task<void> advertise(broker::Services* services) override {
        services->tunnel = gateway_->listeners();
        co_return;
    }
    Outcome serve() override { return gateway_->serve(); }
    [[nodiscard]] std::string metrics_text() const override {
        return gateway_ ? gateway_->metrics_text() : "";
    }

  private:
    const Settings settings_;
    node::Core* home_ = nullptr;
    std::optional<tunnel::Service> gateway_;
};

daemon::ServiceResult configure(daemon::Setup& setup) {
    DLOG_TRY_ASSIGN(auto settings, make_wireguard_settings(setup.config));
    if (!settings) return nullptr;
    return std::make_unique<NodeService>(*std::move(settings));
}

}  // namespace

daemon::Feature node_feature() {
    return {.settings = feature_settings, .configure = configure};
}

}  // namespace dlog::tunnel
