#include "broker/parts.h"

#include <memory>
#include <utility>

#include "autopilot/autopilot.h"
#include "autopilot/meters.h"
#include "control/catalog_sweeper.h"
#include "control/metadata_leases.h"
#include "control/reclaimer.h"
#include "control/unclean_recovery.h"
#include "coordinators/groups.h"
#include "coordinators/transactions.h"
#include "definitions/leader_checks.h"
#include "definitions/recovery.h"
#include "guard/core_guard.h"
#include "issuers/generators.h"
#include "issuers/leases.h"
#include "kafka/client_metrics.h"
#include "kafka/gateway.h"
#include "kafka/internal_net.h"
#include "kafka/share/share_service.h"
#include "kafka/topic_traffic.h"
#include "keyrings/keyrings.h"
#include "ledger/ledgers.h"
#include "lockmanager/lock_manager.h"
#include "node/core.h"
#include "node/site_lease.h"
#include "postgres/gateway.h"
#include "registry/lookup.h"
#include "registry/schema_log.h"
#include "snapshots/snapshots.h"
#include "splits/sealer.h"
#include "subjects/topic_subjects.h"
#include "supervisor/service_part.h"
#include "tenants/accounts.h"
#include "tiercoordinator/segment_lists.h"
#include "tiermanager/tier_manager.h"
#include "tiermanager/tier_store.h"
#include "tierreader/tier_reader.h"
#include "tierrecovery/source_follower.h"

namespace dlog::broker {

namespace {

registry::KafkaAccess registry_access(node::Core& core) {
    const auto make_net = [&core] {
        return std::make_unique<kafka::InternalNet>(core.part<kafka::Gateway>(),
                                                    access::Caller{.is_owner = true});
    };
    return {.make_net = make_net, .address = kafka::inner_address(core.config.node_id)};
}

}  // namespace

// A core's components (parts) start in the order in which they are added, and stop in reverse
// order.

void add_parts(node::Core& core, guard::NodeGuard& guard, port::Net* encrypting) {
    core.parts.add<guard::CoreGuard>(core, guard, encrypting);
    core.parts.add<control::MetadataLeases>(core);
    core.parts.add<node::SiteLease>(core);
    core.parts.add<tenants::Accounts>(core);
    core.parts.add<kafka::TopicTraffic>(core);
    core.parts.add<autopilot::Meters>(core);
    core.parts.add<kafka::ClientMetrics>(core);
    core.parts.add<kafka::Gateway>(core);
    core.parts.add<registry::Lookup>(core, registry_access(core));
    core.parts.add<subjects::TopicSubjects>(core);
    core.parts.add<control::UncleanRecoveries>(core);
    core.parts.add<control::Reclaimer>(core);
    core.parts.add<control::CatalogSweeper>(core);
    core.parts.add<autopilot::Autopilot>(core);
    core.parts.add<keyrings::Keyrings>(core);
    core.parts.add<ledger::Ledgers>(core);
    core.parts.add<coordinators::Transactions>(core);
    core.parts.add<coordinators::Groups>(core);
    core.parts.add<kafka::ShareService>(core);
    core.parts.add<definitions::LeaderChecks>(core);
    core.parts.add<definitions::Recovery>(core);
    core.parts.add<splits::Sealer>(core);
    core.parts.add<snapshots::Snapshots>(core);
    core.parts.add<issuers::Generators>(core);
    core.parts.add<issuers::Leases>(core);
    core.parts.add<lockmanager::LockManager>(core);
    objects::Store* const store = core.parts.add<tiermanager::TierStore>(core).get();
    core.parts.add<tiercoordinator::SegmentLists>(core).set_store(store);
    core.parts.add<tierreader::TierReader>(core, store);
    core.parts.add<tiermanager::TierManager>(core);
    core.parts.add<tierrecovery::SourceFollower>(core);
}

void add_sql_parts(node::Core& core, supervisor::Service& service) {
    core.parts.add<supervisor::ServicePart>(core, service);
    postgres::Gateway& gateway = core.part<postgres::Gateway>();
    core.part<kafka::Gateway>().set_sql_acceptor([&gateway](guard::AcceptedClient accepted_client) {
        gateway.receive(std::move(accepted_client));
    });
}

}  // namespace dlog::broker
