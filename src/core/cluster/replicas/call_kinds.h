/// The types of RPCs between nodes (peers::Links::call).
#pragma once

#include <cstdint>

namespace dlog::replicas {

/// These numbers are sent on the wire. They must never change or be reused.
enum CallKind : std::uint16_t {
    // Handled by this module.
    kIntroduce = 1,   ///< IntroductionRecord in both directions
    kLeadership = 2,  ///< LeadershipRecord, with an empty response
    // Handled by control/controller_calls.cc, except 100, 107 and 109 (kafka/gateway).
    kClientCall = 100,
    kRegistrationCall = 101,
    kProducerIdsCall = 102,
    kMoveFinishedCall = 103,
    kHandOverCall = 104,
    kRecordsCall = 105,
    kAppendCall = 106,
    kInnerCall = 107,
    kSurveyCall = 108,    ///< control/replica_survey
    kBatchesCall = 109,   ///< control/batch_calls
    kCatalogCall = 110,   ///< control/catalog_calls
    kLeaseCall = 111,     ///< control/metadata_leases
    kReplayCall = 112,    ///< control/metadata_leases
    kDiskFullCall = 113,  ///< control/catalog_sweeper
    // Handled by coordination/runtime/transaction_calls.
    kJoinCall = 200,
    kMarkersCall = 201,
    kBatchTimesCall = 203,     ///< coordination/runtime/batch_times
    kShareProgressCall = 330,  ///< coordination/runtime/share_progress_calls
    // Handled by snapshots/snapshots.
    kClockCall = 210,
    kCutsCall = 211,
    kPushCall = 212,
    // Handled by definitions/leader_checks.
    kBarrierCall = 220,
    kResolveCall = 221,
    // Handled by the module that the name or comment indicates.
    kSqlCall = 300,
    kTreeCall = 301,         ///< ledger/replica_trees
    kCountersignCall = 302,  ///< ledger/countersign
    kKeyringCall = 308,
    kLookCall = 309,         ///< console/reporter
    kAlertsCall = 310,       ///< alerts/service
    kLocksCall = 311,        ///< lockmanager/lock_manager
    kTierListCall = 320,     ///< tiercoordinator
    kTierStatusCall = 321,   ///< tiermanager
    kReadQuorumCall = 350,   ///< snapshots/read_quorum
    kMeasureCall = 370,      ///< splits/measure
    kTenantUsageCall = 380,  ///< tenants/accounts
    // Handled by autopilot/autopilot.
    kLoadCall = 360,
    kDirectivesCall = 361,
    kAutopilotStatusCall = 362,
};
/// RPC types from this number on are not handled by this module, but passed to its Observer.
inline constexpr std::uint16_t kFirstUserCall = 100;

/// Returns true if this node knows the RPC type. A duplicate number or a missing case is a compile
/// error.
[[nodiscard]] constexpr bool is_call(std::uint16_t kind) {
    switch (static_cast<CallKind>(kind)) {
        case kIntroduce:
        case kLeadership:
        case kClientCall:
        case kRegistrationCall:
        case kProducerIdsCall:
        case kMoveFinishedCall:
        case kHandOverCall:
        case kRecordsCall:
        case kAppendCall:
        case kInnerCall:
        case kSurveyCall:
        case kBatchesCall:
        case kCatalogCall:
        case kLeaseCall:
        case kReplayCall:
        case kDiskFullCall:
        case kJoinCall:
        case kMarkersCall:
        case kBatchTimesCall:
        case kShareProgressCall:
        case kClockCall:
        case kCutsCall:
        case kPushCall:
        case kBarrierCall:
        case kResolveCall:
        case kSqlCall:
        case kTreeCall:
        case kCountersignCall:
        case kKeyringCall:
        case kLookCall:
        case kAlertsCall:
        case kLocksCall:
        case kLoadCall:
        case kDirectivesCall:
        case kAutopilotStatusCall:
        case kTierListCall:
        case kTierStatusCall:
        case kReadQuorumCall:
        case kMeasureCall:
        case kTenantUsageCall:
            return true;
    }
    return false;
}

}  // namespace dlog::replicas
