/// Determines from a topic's settings how its values are stored.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"
#include "schema/columns.h"
#include "schema/constraints.h"

namespace dlog::client {

struct KeyedValues {
    /// The topic declares columns: values are JSON objects, whose members SQL shows. False for
    /// documents, each of which is a whole value.
    bool are_objects = false;
    /// The topic is not compacted, and its retention deletes the newest value of a key too.
    bool may_expire = false;
    bool is_table = false;
    /// The topic's compaction strategy may prefer an older record to a new one.
    bool is_ranked = false;
    std::vector<schema::Column> columns = {};
    std::vector<schema::Constraint> constraints = {};
};

/// Reads the topic's settings. `may_expire` needs the privilege to describe all of them.
[[nodiscard]] port::Task<Result<KeyedValues>> describe_values(Cluster& cluster, std::string topic,
                                                              Instant deadline);

/// Like `describe_values`, before a put or an erase. Without a PRIMARY KEY, it fails with
/// kBadRequest for a table, and for a stream whose newest records another partitioner has placed.
[[nodiscard]] port::Task<Result<KeyedValues>> describe_for_write(Cluster& cluster,
                                                                 std::string topic,
                                                                 Instant deadline);

/// Fails with kBadRequest if the value does not fit the topic, could lose against an earlier one,
/// or needs a constraint check that only SQL makes. Without a value, the key is erased.
[[nodiscard]] Result<void> check_key_write(std::string_view topic, const KeyedValues& values,
                                           std::optional<std::string_view> value,
                                           bool expects_absence);

}  // namespace dlog::client
