/// The table `NAME.errors`, which lists the records that have failed a live query.
#pragma once

#include <string>
#include <vector>

#include "streaming/live_plan.h"
#include "streamsession/live_session.h"
#include "streamsession/record_guards.h"

namespace dlog::duck {

/// Throws 54000 if a record does not fit into a batch.
void check_record_sizes(const std::vector<contract::NewRecord>& records);
/// Returns the check that fails for the rows of the plan that cannot be stored. Both arguments must
/// outlive it.
ResultCheck storable_rows_check(LiveSession& session, const LivePlan& plan);

/// Returns the rows for the failed records that the view's table does not list yet. Creates the
/// table if it is missing. Call it after the refresh has read its view's end offset, and commit the
/// rows with the refresh: each record is then listed once. Throws on error.
///
/// A row holds no value of its record, and no error message, which could quote one. A prefix ACL
/// may grant read access to the table without access to the input.
std::vector<contract::NewRecord> new_error_rows(LiveSession& session, const std::string& view,
                                                const FailedRecords& failed);

}  // namespace dlog::duck
