/// The calls between nodes (peers::Links::call).
#pragma once

#include <cstdint>

namespace dlog::replicas {

/// All calls that there are. The numbers are on the wire: a call keeps its own, and no other call
/// gets it later.
enum CallKind : std::uint16_t {
    // Answered by this room.
    kIntroduce = 1,   ///< IntroductionRecord, answered by one
    kLeadership = 2,  ///< LeadershipRecord, answered by nothing
    // Answered by control/controller_calls.cc, but for 100 and 107: by kafka/gateway.
    kClientCall = 100,
    kRegistrationCall = 101,
    kProducerIdsCall = 102,
    kMoveFinishedCall = 103,
    kHandOverCall = 104,
    kRecordsCall = 105,
    kAppendCall = 106,
    kInnerCall = 107,
    kSurveyCall = 108,  ///< control/replica_survey
    // Answered by coordinators/transaction_calls.
    kJoinCall = 200,
    kMarkersCall = 201,
    // Answered by the room that the name says.
    kSqlCall = 300,
    kTreeCall = 301,         ///< ledger/replica_trees
    kCountersignCall = 302,  ///< ledger/countersign
    kKeyringCall = 308,
    kLookCall = 309,    ///< console/reporter
    kAlertsCall = 310,  ///< alerts/service
};
/// From here on the calls of whoever uses this room.
inline constexpr std::uint16_t kFirstUserCall = 100;

/// Whether this node knows such a call. A number that two calls have does not compile here, and
/// neither does a call that is missing.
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
        case kJoinCall:
        case kMarkersCall:
        case kSqlCall:
        case kTreeCall:
        case kCountersignCall:
        case kKeyringCall:
        case kLookCall:
        case kAlertsCall:
            return true;
    }
    return false;
}

}  // namespace dlog::replicas
