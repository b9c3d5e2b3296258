/// Commits changes of the catalog, roles and privileges atomically with their transaction's rows
/// (docs/decisions/0044-versioned-catalog.md). New topics already exist, hidden.
///
/// 1. *Prepare.* The controller validates the changes against the expected versions, reserves the
///    names, and marks the topics as pending. The record names the Kafka transaction of the rows.
/// 2. *Barrier.* The leader of each partition of a changed table confirms that it knows the
///    prepare, holds its lease, and has committed its log. It also reports its clock.
/// 3. Write the remaining rows, above those clocks, and validate the reads.
/// 4. *Commit point.* Commit the Kafka transaction, and get its outcome and timestamp from its
///    coordinator. Without rows, step 5 is the commit point.
/// 5. *Finish.* One metadata record applies the changes at that timestamp, or discards them.
/// 6. Wait until every reachable node has that record. After a DROP or an access change, also
///    wait until the metadata leases of the other nodes have ended (control/metadata_leases.h).
///
/// Safety:
/// - *All or nothing.* After step 1, applying cannot fail. Every Finish, also that of
///   snapshots/definitions/recovery.h, follows the outcome of the Kafka transaction. It is
///   discarded without a look at the coordinator only if this commit, which alone could commit it,
///   has not done so.
/// - *No write under an outdated definition.* A leader checks a batch's version in the turn of its
///   append. From step 2 on it rejects the old version. So does every later leader: it is elected
///   after the lease of step 2, and then catches up with the controller. A batch that preceded the
///   barrier is a row of the old table, even if its transaction is still open. If the change
///   depends on the rows, step 3 finds that batch, and fails.
/// - *No read under the wrong definition.* A cut that a leader served before step 2 is below its
///   reported clock, and so below the commit timestamp. A later cut waits for step 5, unless its
///   snapshot precedes the prepare, and then fails because of its version.
/// - *Later statements see the change*, on any node, because of step 6. Between steps 2 and 5, a
///   lookup of a pending name waits, so no reader sees the rows without the new tables.
///
/// DROP needs no leaders in step 2, unless the transaction has read the table. A leader that misses
/// it can only add rows to the dropped table, and only until step 6 has ended.
#pragma once

#include <functional>

#include "contract/error.h"
#include "metadata/catalog/changes.h"
#include "port/task.h"
#include "supervisor/commits/context.h"
#include "supervisor/commits/observed_times.h"
#include "supervisor/commits/transaction.h"
#include "wire/ipc/messages/log.h"

namespace dlog::supervisor {

[[nodiscard]] contract::Error unknown_ddl_outcome();

/// Sets `change->access` for the present metadata. It is called before each attempt to prepare.
using AccessPlanner = std::function<port::Task<contract::Result<void>>(metadata::Prepare* change)>;

/// `transaction` has prepared the last batches, if there are any. The caller checks privileges,
/// sets the contents and the author of `change`, and aborts `transaction` afterwards. The error
/// 08007 leaves the outcome open.
[[nodiscard]] port::Task<contract::Result<void>> commit_ddl(
    CommitContext* context, ObservedTimes* observed, KafkaTransaction* transaction,
    const ipc::WriteRecords* message, metadata::Prepare change, AccessPlanner plan_access);

}  // namespace dlog::supervisor
