#include "coordination/runtime/coordinator_shard.h"

#include "coordination/runtime/coordinator_shard_impl.h"
#include "coordination/runtime/core_shards_impl.h"
#include "coordination/runtime/group_machine.h"
#include "coordination/runtime/transaction_machine.h"

namespace dlog::coordinators {

template class CoordinatorShard<GroupMachine>;
template class CoordinatorShard<TransactionMachine>;
template class CoreShards<GroupMachine>;
template class CoreShards<TransactionMachine>;

}  // namespace dlog::coordinators
