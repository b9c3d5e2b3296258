#include "cli/program/features.h"

#include "actors/cli/commands.h"
#include "alerting/cli/commands.h"
#include "backup/cli/commands.h"
#include "cypher/cli/commands.h"
#include "federator/cli/commands.h"
#include "ledger/cli/commands.h"
#include "mapped/cli/commands.h"
#include "mirror/cli/commands.h"
#include "pipelines/cli/commands.h"
#include "registry/cli/commands.h"
#include "tier/cli/commands.h"
#include "wireguard/cli/commands.h"

namespace dlog::cli {

std::vector<CommandSet> feature_commands() {
    return {actors::commands(),    backup::commands(),   federation::commands(),
            graphs::commands(),    mirror::commands(),   pipelines::commands(),
            proofs::commands(),    registry::commands(), tablefiles::commands(),
            telemetry::commands(), tiers::commands(),    tunnel::commands()};
}

}  // namespace dlog::cli
