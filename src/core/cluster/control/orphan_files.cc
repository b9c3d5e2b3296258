#include "control/orphan_files.h"

#include <algorithm>

#include "base/log.h"
#include "partition/shard.h"
#include "port/disk.h"

namespace dlog::control {

namespace {

port::Task<void> remove_dir(port::Ports ports, std::string dir) {
    const auto there = co_await ports.disk.stat_path(dir);
    if (!there || !there->is_directory) co_return;
    const auto removed = co_await ports.disk.remove_all(dir);
    if (removed) {
        ports.log.info("removed leftover files of a deleted partition", {{"folder", dir}});
    } else {
        ports.log.warn("cannot remove the directory of a deleted partition",
                       {{"folder", dir}, {"error", port::disk_error_name(removed.error())}});
    }
}

}  // namespace

port::Task<void> remove_leftovers(port::Ports ports, std::string data_dir,
                                  std::vector<DeletedTopicFiles> topics) {
    if (topics.empty()) co_return;
    // List the directory once, to avoid a stat call for every partition that was ever deleted.
    const auto names = co_await ports.disk.list(data_dir + "/topics");
    if (!names) co_return;
    for (const DeletedTopicFiles& topic : topics) {
        if (!std::ranges::binary_search(*names, topic.name)) continue;
        for (std::int32_t partition = 0; partition < topic.partition_count; ++partition) {
            const partition::PartitionKey key{
                .topic = topic.name, .topic_id = topic.id, .partition = PartitionId(partition)};
            (void)co_await ports.disk.remove(partition::segment_marker_path(data_dir, key));
            co_await remove_dir(ports, partition::partition_dir(data_dir, key));
        }
        co_await remove_topic_dir(ports, data_dir, topic.name);
    }
}

port::Task<void> remove_topic_dir(port::Ports ports, std::string data_dir, std::string topic) {
    // Ignore failure: a non-empty directory holds partitions of a newer topic with the same name.
    (void)co_await ports.disk.remove(data_dir + "/topics/" + topic);
}

}  // namespace dlog::control
