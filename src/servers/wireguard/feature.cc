#include "server/wireguard_settings.h"

#include <arpa/inet.h>

#include <array>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "node/hosts.h"
#include "reactor/loop.h"
#include "reactor/process.h"
#include "server/config_keys.h"
#include "server/executable.h"

namespace dlog::server {

namespace {

ConfigResult<std::string> gateway_address(const Config& config) {
    std::string address = config.text("wireguard.address");
    if (address.empty()) address = "10.77.0." + std::to_string(config.integer("node.id"));
    std::array<std::uint8_t, 4> octets{};
    const bool is_valid = ::inet_pton(AF_INET, address.c_str(), octets.data()) == 1 &&
                          octets[0] != 0 && octets[0] != 127 && octets[0] < 224 && octets[2] == 0 &&
                          octets[3] != 0 && octets[3] != 255;
    if (is_valid) return address;
    return unexpected(
        ConfigError{"the gateway cannot have the address " + address +
                    ": set wireguard.address to one from A.B.0.1 to A.B.0.254, such as 10.77.0.1"});
}

std::vector<std::string> gateway_arguments(const Config& config,
                                           const wireguard::Settings& settings) {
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

}  // namespace

ConfigResult<std::optional<wireguard::Settings>> make_wireguard_settings(const Config& config) {
    if (!config.is_set("wireguard")) {
        for (const ConfigKey& key : config_keys()) {
            if (!key.name.starts_with("wireguard.") || config.text(key.name) == key.default_value)
                continue;
            return unexpected(
                ConfigError{std::string(key.name) +
                            " is set, but the node has no gateway: add --wireguard HOST:PORT"});
        }
        return std::nullopt;
    }
    port::Endpoint endpoint;
    if (!port::parse_endpoint(config.text("wireguard"), endpoint) || endpoint.port == 0 ||
        node::is_wildcard_address(endpoint.host)) {
        return unexpected(ConfigError{"wireguard is " + config.text("wireguard") +
                                      ": specify the host and UDP port at which peers reach this "
                                      "node, such as a.example.org:51820"});
    }
    wireguard::Settings settings{.has_postgres = config.text("postgres") != "off",
                                 .has_http = config.text("http") != "off"};
    DLOG_TRY_ASSIGN(settings.address, gateway_address(config));
    auto program = find_tunnel_program();
    if (!program) return unexpected(ConfigError{std::move(program).error()});
    const reactor::Command command{.program = *std::move(program),
                                   .arguments = gateway_arguments(config, settings),
                                   .stream_count = 1};
    settings.launcher = [command] {
        return reactor::start_process(*reactor::Loop::current(), command);
    };
    return settings;
}

}  // namespace dlog::server
