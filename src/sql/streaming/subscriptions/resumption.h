/// Resumes a subscription from a token, without any state on the node.
///
/// 1. Check that the token is for this query, and that each input is the same topic, still has the
///    records of the token's cut, and has lost none after it.
/// 2. Run a refresh at the token's cuts, and send nothing. This rebuilds the time indexes and,
///    unless the result only grows, the rows.
/// 3. Compare the rows with the token's checksums. If only values differ, as floating-point sums
///    may, the caller recomputes and sends all rows. If keys differ, the client may hold rows that
///    no change would delete, so the subscription fails.
/// 4. The caller's next refresh sends the difference between the token's cuts and the present.
///
/// The functions throw 72000 if the subscription cannot continue.
#pragma once

#include <string_view>

#include "statements/live/progress.h"
#include "statements/live/resume_token.h"
#include "streaming/live_inputs.h"
#include "streaming/live_plan.h"
#include "streaming/subscriptions/memory_store.h"

namespace dlog::duck {

/// Whether a subscription's rows can be replaced or deleted, so that it must keep them.
[[nodiscard]] inline bool keeps_rows(const LivePlan& plan) {
    return !plan.only_adds() && !plan.definition.is_final;
}

/// Throws 22023 if the text is not a token of this query.
live::ResumeToken read_token(const LivePlan& plan, std::string_view text);

/// Returns the token after a refresh, which was given `cuts`. `previous` is the token before it, or
/// has no inputs.
live::ResumeToken make_token(const LivePlan& plan, const InputCuts& cuts,
                             const live::Progress& progress, const MemoryStore& store,
                             const live::ResumeToken& previous);

// A running subscription makes these two checks of step 1 against its latest token.

/// Checks the columns, and the stored views of a result that cannot be corrected.
void check_definition(const LivePlan& plan, const live::ResumeToken& token);
/// Checks the inputs without a PRIMARY KEY. Like a Kafka consumer, it accepts their compaction.
void check_logs(LiveSession& session, const LivePlan& plan, const live::ResumeToken& token,
                const InputCuts& cuts);

struct Rebuilt {
    live::Progress progress;
    /// Whether the client's values may differ from the store's. `progress` then causes a full
    /// recomputation.
    bool must_resend = false;
};

/// Steps 1 to 3. The store must have begun a refresh that sends no changes.
Rebuilt rebuild(LiveSession& session, const LivePlan& plan, const live::ResumeToken& token,
                MemoryStore& store);

}  // namespace dlog::duck
