#include "coordinators/coordinator_shard.h"

#include "coordinators/coordinator_shard_impl.h"
#include "coordinators/core_shards_impl.h"
#include "coordinators/group_machine.h"
#include "coordinators/transaction_machine.h"

namespace dlog::coordinators {

template class CoordinatorShard<GroupMachine>;
template class CoordinatorShard<TransactionMachine>;
template class CoreShards<GroupMachine>;
template class CoreShards<TransactionMachine>;

}  // namespace dlog::coordinators
