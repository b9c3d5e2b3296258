#include "coordinators/transaction_machine.h"

#include <utility>

#include "coordinators/transactions.h"
#include "node/core.h"
#include "partition/hybrid_clock.h"

namespace dlog::coordinators {

/// A batch cannot exceed a segment, and a record must fit in a batch with room to spare.
TransactionMachine::TransactionMachine(node::Core& core, const partition::PartitionPtr& log,
                                       const LedPartition& led)
    : core_(core),
      led_(led),
      coordinator_(core.config.transactions,
                   static_cast<std::size_t>(log->config().segment_bytes / 2)) {}

std::expected<void, std::string> TransactionMachine::replay(const record::BatchHeader& batch,
                                                            const record::Record& one) {
    if (batch.is_control()) return {};
    return coordinator_.replay(one.key.value_or(ByteView{}), one.value);
}

TransactionMachine::Effects TransactionMachine::step(const Input& input) {
    const auto* const end = std::get_if<coordination::transaction::End>(&input);
    coordination::transaction::Now at = now();
    // The decision is appended on this core, so its timestamp is not below the commit timestamp.
    at.hybrid = core_.shard.hybrid_clock().stamp(
        end != nullptr ? end->batches_until.value_or(HybridTime{}) : HybridTime{});
    return coordinator_.step(at, input);
}

void TransactionMachine::written(Effects effects) {
    for (coordination::transaction::Ended& one : effects.ended) {
        core_.part<Transactions>().markers().add(led_, std::move(one));
    }
}

coordination::transaction::Now TransactionMachine::now() const {
    return {.instant = core_.ports.clock.now(), .wall = core_.ports.clock.wall_now()};
}

}  // namespace dlog::coordinators
