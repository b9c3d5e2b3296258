/// Cleans up the files of deleted topics that were left over after a crash.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::control {

/// A topic that is deleted according to the metadata log.
struct DeletedTopicFiles {
    std::string name;  ///< Its first name.
    TopicId id;
    std::int32_t partition_count = 0;
};

/// Removes the remaining files of `topics`. An existing topic with the same name has a different id
/// and different directories, which are kept. Files that the metadata log never mentioned are kept
/// too.
[[nodiscard]] port::Task<void> remove_leftovers(port::Ports ports, std::string data_dir,
                                                std::vector<DeletedTopicFiles> topics);

/// Removes the directory of a deleted topic after its partition directories are gone. Does nothing
/// if the directory is not empty.
[[nodiscard]] port::Task<void> remove_topic_dir(port::Ports ports, std::string data_dir,
                                                std::string topic);

}  // namespace dlog::control
