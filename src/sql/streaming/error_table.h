/// The table `NAME.errors`, which lists the records that have failed a live query.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "session/streamsession/live_session.h"
#include "session/streamsession/record_guards.h"
#include "statements/live/progress.h"
#include "streaming/live_plan.h"

namespace dlog::duck {

/// Returns the inputs whose records may be skipped. If rows are final, a bad row of a joined table
/// would drop the rows of good records for good, so it stops the query until it is corrected.
std::set<std::string> skippable_inputs(const LivePlan& plan);

/// Throws 54000 if a record does not fit into a batch.
void check_record_sizes(const std::vector<contract::NewRecord>& records);
/// Returns the check that fails for the rows of the plan that cannot be stored. Both arguments must
/// outlive it.
ResultCheck storable_rows_check(LiveSession& session, const LivePlan& plan);

struct ErrorChanges {
    std::vector<contract::NewRecord> records;
    std::int64_t growth = 0;  ///< of `Progress::errors`, which still counts deleted records
};

/// Adds the failed records that the view's table does not list yet, and removes those that the
/// inputs have lost between `before` and `after`. Creates the table if it is missing. Call it after
/// the refresh has read its view's end offset, and commit the rows with the refresh: each record is
/// then listed once. Throws on error.
///
/// A row holds no value of its record, and no error message, which could quote one. A prefix ACL
/// may grant read access to the table without access to the input.
ErrorChanges error_changes(LiveSession& session, const contract::Topic& view, const LivePlan& plan,
                           const FailedRecords& failed, const live::Progress& before,
                           const live::Progress& after);

}  // namespace dlog::duck
