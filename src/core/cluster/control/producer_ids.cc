#include "control/producer_ids.h"

#include "control/controller_calls.h"
#include "node/core.h"

namespace dlog::control {

port::Task<std::expected<ProducerId, protocol::ErrorCode>> next_producer_id(node::Core& core) {
    // Each core allocates ids from its own block, so that few metadata records are needed.
    while (core.producer_ids.count == 0) {
        const auto block = co_await allocate_producer_ids(core);
        if (!block) co_return std::unexpected(block.error());
        if (core.producer_ids.count == 0) core.producer_ids = *block;
    }
    --core.producer_ids.count;
    co_return ProducerId(core.producer_ids.first++);
}

}  // namespace dlog::control
