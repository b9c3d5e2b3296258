/// DescribeLogDirs: the disk usage of the data directory, by partition.
#include <charconv>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "control/replica_reconciler.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/partition_routing.h"
#include "kafka/handlers/respond.h"
#include "port/disk.h"
#include "protocol/messages/describe_log_dirs.h"

namespace dlog::kafka {

namespace {

using protocol::DescribeLogDirsResponse;
/// The size in bytes, by topic name and partition number.
using Sizes = std::map<std::string, std::map<std::int32_t, std::int64_t>>;

/// Measures the partitions in `asked`, or all partitions if it is null.
port::Task<Sizes> measure(node::Core* home, const NamedPartitions* asked) {
    Sizes sizes;
    node::Core* here = home;
    for (node::Core* const owner : home->shared.cores) {
        co_await port::hop(here->ports.spawn, owner->id());
        here = owner;
        for (const auto& partition : owner->shard.partitions()) {
            const partition::PartitionKey& key = partition->key();
            // Skip the metadata log and partitions that are being removed.
            const node::TopicView* const topic = owner->view->find(key.topic_id);
            if (topic == nullptr || topic->is_hidden()) continue;
            const std::string& name = topic->topic->name;
            if (asked != nullptr && !asked->contains(name, key.partition.value)) continue;
            sizes[name][key.partition.value] =
                static_cast<std::int64_t>(partition->status().size_bytes);
        }
    }
    co_await port::hop(here->ports.spawn, home->id());
    co_return sizes;
}

/// Parses the partition number from a directory name such as "0-7d2f11ab".
std::optional<std::int32_t> partition_in(std::string_view dir) {
    std::int32_t number = 0;
    const auto [end, error] = std::from_chars(dir.data(), dir.data() + dir.size(), number);
    const bool is_one = error == std::errc() && end != dir.data() + dir.size() && *end == '-';
    return is_one ? std::optional(number) : std::nullopt;
}

port::Task<std::int64_t> bytes_in(port::Disk* disk, std::string dir) {
    std::int64_t size = 0;
    const auto files = co_await disk->list(dir);
    for (const std::string& file : files.value_or(std::vector<std::string>())) {
        const auto info = co_await disk->stat_path(dir + "/" + file);
        if (info) size += static_cast<std::int64_t>(info->size_bytes);
    }
    co_return size;
}

/// When a replica is reset, its old files are kept (control/replica_reconciler.h). They are
/// reported as an offline log directory, because no requests are served from them.
port::Task<std::optional<DescribeLogDirsResponse::DescribeLogDirsResult>> find_set_aside(
    node::Core* core) {
    port::Disk& disk = core->ports.disk;
    DescribeLogDirsResponse::DescribeLogDirsResult dir;
    dir.error_code = protocol::ErrorCode::kKafkaStorageError;
    dir.log_dir = control::dir_set_aside(core->config.data_dir);
    const std::string topics = dir.log_dir + "/topics";
    const auto names = co_await disk.list(topics);
    if (!names) co_return std::nullopt;
    for (const std::string& name : *names) {
        const auto partitions = co_await disk.list(topics + "/" + name);
        if (!partitions || partitions->empty()) continue;
        auto& topic = dir.topics.emplace_back();
        topic.name = name;
        for (const std::string& partition : *partitions) {
            const auto number = partition_in(partition);
            if (!number) continue;
            const std::int64_t size =
                co_await bytes_in(&disk, topics + "/" + name + "/" + partition);
            topic.partitions.push_back({.partition_index = *number, .partition_size = size});
        }
    }
    if (dir.topics.empty()) co_return std::nullopt;
    co_return dir;
}

}  // namespace

port::Task<Response> handle_describe_log_dirs(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<protocol::DescribeLogDirsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!may_use_cluster(request)) {
        co_return reject_all<protocol::DescribeLogDirsResponse>(
            request, protocol::ErrorCode::kClusterAuthorizationFailed);
    }
    NamedPartitions asked;
    if (body->topics) {
        for (const auto& topic : *body->topics) {
            for (const std::int32_t index : topic.partitions) (void)asked.add(topic.topic, index);
        }
    }
    const Sizes sizes = co_await measure(&core, body->topics ? &asked : nullptr);
    DescribeLogDirsResponse response;
    auto& dir = response.results.emplace_back();
    dir.log_dir = core.config.data_dir;
    for (const auto& [name, partitions] : sizes) {
        auto& topic = dir.topics.emplace_back();
        topic.name = name;
        for (const auto& [index, size] : partitions) {
            topic.partitions.push_back({.partition_index = index, .partition_size = size});
        }
    }
    if (const auto space = co_await core.ports.disk.space(core.config.data_dir)) {
        dir.total_bytes = static_cast<std::int64_t>(space->total_bytes);
        dir.usable_bytes = static_cast<std::int64_t>(space->free_bytes);
    }
    if (!body->topics) {
        if (auto changed = co_await find_set_aside(&core)) {
            response.results.push_back(*std::move(changed));
        }
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
