#include "tunnel/service.h"

#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

#include "kafka/admin_relay.h"
#include "kafka/gateway.h"
#include "port/spawn.h"
#include "sqlnode/postgres/gateway.h"

namespace dlog::tunnel {

namespace {

constexpr std::string_view kKafka = "kafka";
constexpr std::string_view kPostgres = "postgres";
constexpr std::string_view kHttp = "http";
constexpr std::string_view kAdmin = "admin";

}  // namespace

Service::Socket::Socket(Service& service, node::Listener listener)
    : listeners{std::move(listener)},
      acceptor(service.home_.part<guard::CoreGuard>(), std::bind_front(&Service::receive, &service),
               listeners.front().name == kHttp ? guard::Acceptor::Limits::kLater
                                               : guard::Acceptor::Limits::kForAll) {}

Service::Service(node::Core& home, web::Gateway& http, const Settings& settings)
    : home_(home), http_(http), process_(home, settings.launcher) {
    const auto add = [&](std::string_view name, std::uint16_t port) {
        const std::string path = home.config.data_dir + "/tunnel-" + std::string(name) + ".sock";
        sockets_.emplace_back(*this, node::Listener{.name = std::string(name),
                                                    .listen = {.host = "unix:" + path},
                                                    .advertised = {settings.address, port},
                                                    .is_for_owner = name == kAdmin,
                                                    .is_for_tunnel = name != kAdmin});
    };
    add(kAdmin, 0);
    add(kKafka, 9092);
    if (settings.has_postgres) add(kPostgres, 5432);
    if (settings.has_http) add(kHttp, 9644);
}

std::vector<node::Listener> Service::listeners() const {
    std::vector<node::Listener> all;
    for (const Socket& socket : sockets_) {
        if (socket.listeners.front().is_for_tunnel) all.push_back(socket.listeners.front());
    }
    return all;
}

port::Task<std::expected<void, std::string>> Service::serve() {
    for (Socket& socket : sockets_) {
        const node::Listener& listener = socket.listeners.front();
        const auto bound = co_await socket.acceptor.listen(listener);
        if (!bound) {
            co_return std::unexpected(
                "Cannot listen on " + listener.listen.host +
                " for the WireGuard gateway: " + std::string(port::net_error_name(bound.error())) +
                ". The data directory must support Unix sockets.");
        }
    }
    if (home_.stopping.is_raised()) co_return {};
    home_.stopping.add(*this);
    for (Socket& socket : sockets_) socket.acceptor.open(socket.listeners);
    home_.ports.spawn.spawn(process_.supervise());
    co_return {};
}

void Service::receive(guard::AcceptedClient client) {
    const std::string& name = client.listener->name;
    if (name == kKafka) return home_.part<kafka::Gateway>().receive(std::move(client));
    if (name == kPostgres) return home_.part<postgres::Gateway>().receive(std::move(client));
    if (name == kHttp) return http_.receive(std::move(client));
    home_.ports.spawn.spawn(kafka::relay_to_node(&home_, std::move(client)));
}

void Service::notified() {
    for (Socket& socket : sockets_) socket.acceptor.close();
}

}  // namespace dlog::tunnel
