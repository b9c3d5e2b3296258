/// Tells from a topic's settings how the values of its keys are stored.
#pragma once

#include <string>
#include <string_view>

#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

struct KeyedValues {
    /// The topic declares columns: values are JSON objects, whose members SQL shows. False for
    /// documents, each of which is a whole value.
    bool are_objects = false;
    /// The topic is not compacted, and its retention deletes the newest value of a key too.
    bool may_expire = false;
    /// The topic has a compaction strategy under which a new record can lose.
    bool is_ranked = false;
};

/// Asks for the topic's settings. If the writer may not read them, only `is_ranked` is known.
[[nodiscard]] port::Task<Result<KeyedValues>> describe_values(Cluster& cluster, std::string topic,
                                                              Instant deadline);

/// Fails with kBadRequest if the value is no JSON object.
[[nodiscard]] Result<void> check_object(std::string_view topic, std::string_view value);

}  // namespace dlog::client
