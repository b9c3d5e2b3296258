#include "broker/parts.h"

#include "autopilot/autopilot.h"
#include "autopilot/meters.h"
#include "control/catalog_sweeper.h"
#include "control/metadata_leases.h"
#include "control/reclaimer.h"
#include "control/unclean_recovery.h"
#include "coordination/runtime/groups.h"
#include "coordination/runtime/transactions.h"
#include "guard/core_guard.h"
#include "guard/tenants/accounts.h"
#include "kafka/client_metrics.h"
#include "kafka/gateway.h"
#include "kafka/share/share_service.h"
#include "kafka/topic_traffic.h"
#include "node/core.h"
#include "node/site_lease.h"
#include "node/subjects/topic_subjects.h"
#include "node/tier_status.h"
#include "node/value_keys.h"
#include "snapshots/definitions/leader_checks.h"
#include "snapshots/definitions/recovery.h"
#include "snapshots/definitions/sql_alterations.h"
#include "snapshots/issuers/generators.h"
#include "snapshots/issuers/leases.h"
#include "snapshots/snapshots.h"
#include "snapshots/splits/sealer.h"

namespace dlog::broker {

// A core's components (parts) start in the order in which they are added, and stop in reverse
// order.

void add_parts(node::Core& core, guard::NodeGuard& guard, port::Net* encrypting,
               AddParts add_more) {
    core.parts.add<guard::CoreGuard>(core, guard, encrypting);
    core.parts.add<control::MetadataLeases>(core);
    core.parts.add<node::SiteLease>(core);
    core.parts.add<tenants::Accounts>(core);
    core.parts.add<kafka::TopicTraffic>(core);
    core.parts.add<autopilot::Meters>(core);
    core.parts.add<kafka::ClientMetrics>(core);
    core.parts.add<kafka::Gateway>(core);
    core.parts.add<subjects::TopicSubjects>(core);
    core.parts.add<control::UncleanRecoveries>(core);
    core.parts.add<control::Reclaimer>(core);
    core.parts.add<control::CatalogSweeper>(core);
    core.parts.add<autopilot::Autopilot>(core);
    core.parts.add<coordinators::Transactions>(core);
    core.parts.add<coordinators::Groups>(core);
    core.parts.add<kafka::ShareService>(core);
    core.parts.add<definitions::LeaderChecks>(core);
    core.parts.add<definitions::Recovery>(core);
    core.parts.add<splits::Sealer>(core);
    core.parts.add<snapshots::Snapshots>(core);
    core.parts.add<issuers::Generators>(core);
    core.parts.add<issuers::Leases>(core);
    core.parts.add<definitions::SqlAlterations>();
    add_more(core);
    core.parts.add_if_absent<node::Tiering>();
    core.parts.add_if_absent<node::ValueKeys>();
    core.parts.add_if_absent<subjects::SchemaSource>();
}

}  // namespace dlog::broker
