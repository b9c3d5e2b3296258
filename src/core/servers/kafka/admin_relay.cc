#include "kafka/admin_relay.h"

#include <cstdint>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "kafka/gateway.h"
#include "kafka/internal_net.h"
#include "port/close_after.h"
#include "port/run_all.h"

namespace dlog::kafka {

namespace {

constexpr std::size_t kRelayChunkBytes = 16 << 10;

/// Closes both connections at the end, which also ends the copy in the other direction.
port::Task<void> copy_stream(port::Connection* from, port::Connection* to) {
    std::vector<std::uint8_t> chunk(kRelayChunkBytes);
    while (true) {
        const auto count = co_await from->read(chunk);
        if (count.value_or(0) == 0) break;
        std::vector<port::OutPart> parts;
        parts.emplace_back(Buffer::copy_of(ByteView(chunk).first(*count)));
        const auto written = co_await to->write(std::move(parts));
        if (!written) break;
    }
    from->close();
    to->close();
}

}  // namespace

port::Task<void> relay_to_node(node::Core* core, guard::AcceptedClient client) {
    DLOG_ASSERT(client.caller.is_owner);
    if (core->stopping.is_raised()) co_return;
    const port::Gate::Hold hold = core->work.enter();
    const port::CloseAtStop at_stop(core->stopping, *client.connection);
    std::uint8_t prefix[sizeof(std::int32_t)];
    const auto has_prefix = co_await port::read_exactly(*client.connection, prefix);
    if (!has_prefix.value_or(false)) co_return;
    const auto number = load_big_endian<std::int32_t>(prefix);
    const NodeId id = number == -1 ? core->config.node_id : NodeId(number);
    if (!core->view->state().nodes().contains(id)) co_return;
    InternalNet net(core->part<Gateway>(), client.caller);
    const auto server = co_await net.connect(inner_address(id));
    if (!server) co_return;
    std::vector<port::Task<void>> directions;
    directions.push_back(copy_stream(client.connection.get(), server->get()));
    directions.push_back(copy_stream(server->get(), client.connection.get()));
    co_await port::run_all(&core->ports.spawn, std::move(directions));
}

}  // namespace dlog::kafka
