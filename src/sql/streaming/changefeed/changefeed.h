/// One refresh of a changefeed, which turns each change of a keyed table into a Debezium event.
///
/// 1. Cut each partition at its stable end. The progress is then one offset per partition, and the
///    changes of a key are in offset order, in which they also take effect.
/// 2. If the progress describes no earlier state of this log under this format, write its rows as a
///    snapshot. A truncate event first removes the rows of earlier events.
/// 3. Read the new records in pieces. Look up the rows of a piece's keys as of its first offset:
///    they are the `before` of each key's first change, and its `after` is that of the next one.
/// 4. Check that compaction has removed none of the records that should have been read.
///
/// The caller commits the events and the progress atomically, so each change is written once.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "session/streamsession/live_session.h"
#include "statements/live/progress.h"

namespace dlog::duck {

/// The columns of a topic of events.
const std::vector<contract::Field>& change_event_fields();
/// Throws unless `query` selects all of `table`, and that table can have a changefeed.
void check_changefeed(std::string_view query, const contract::Topic* table);

struct ChangefeedTarget {
    /// The id of the changefeed's own topic.
    std::string feed_id;
    std::int32_t partition_count = 1;
    /// Takes records whose `topic` is unset.
    std::function<void(std::vector<contract::NewRecord>)> put;
};

struct ChangefeedStep {
    bool has_advanced = false;
    /// Whether the table has more changes than one refresh takes.
    bool is_behind = false;
};

/// Writes the events from `progress` towards `cuts`, and advances it. Throws on error.
ChangefeedStep advance_changefeed(LiveSession& session, const contract::TopicPtr& table,
                                  const PinnedLog::Ranges& cuts, bool skips_snapshot,
                                  const ChangefeedTarget& target, live::Progress& progress);

}  // namespace dlog::duck
