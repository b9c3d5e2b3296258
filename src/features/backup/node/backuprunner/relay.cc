#include "backup/node/backuprunner/relay.h"

#include <utility>

#include "kafka/admin_relay.h"
#include "node/core.h"
#include "port/net.h"
#include "port/sync.h"

namespace dlog::backuprunner {

namespace {

class ListenerCloser final : public port::Notifier::Listener {
  public:
    explicit ListenerCloser(port::Listener& listener) : listener_(listener) {}

  private:
    void notified() override { listener_.close(); }
    port::Listener& listener_;
};

port::Task<void> accept_clients([[maybe_unused]] port::Gate::Hold hold, node::Core* core,
                                port::ListenerPtr listener) {
    ListenerCloser closer(*listener);
    core->stopping.add(closer);
    while (true) {
        auto accepted = co_await listener->accept();
        if (!accepted) break;
        core->ports.spawn.spawn(kafka::relay_to_node(
            core,
            {.connection = *std::move(accepted), .admission = {}, .caller = {.is_owner = true}}));
    }
}

}  // namespace

port::Task<std::expected<void, std::string>> open_relay(node::Core* core, std::string address) {
    auto listener = co_await core->ports.net.listen({.host = address});
    if (!listener) {
        co_return std::unexpected("Cannot listen on " + address + " for scheduled backups: " +
                                  std::string(port::net_error_name(listener.error())) +
                                  ". The data directory must support Unix sockets.");
    }
    if (!core->stopping.is_raised())
        core->ports.spawn.spawn(accept_clients(core->work.enter(), core, *std::move(listener)));
    co_return {};
}

}  // namespace dlog::backuprunner
