#include "control/controller_recovery.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "control/controller.h"
#include "control/unclean_recovery.h"
#include "metadata/features.h"
#include "metadata/log_replayer.h"
#include "metadata/records.h"
#include "metadata/unclean_recovery.h"
#include "metadata/topic_name.h"
#include "node/core.h"
#include "node/data_directory.h"
#include "partition/shard.h"
#include "port/clock.h"
#include "port/disk_failure.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "record/batch.h"
#include "record/reader.h"
#include "replicas/owner.h"

namespace dlog::control {

using port::Task;
using std::unexpected;

namespace {

template <class T>
using RescueResult = std::expected<T, std::string>;

constexpr std::size_t kReadBytes = 1 << 20;
constexpr std::uint64_t kMetaBytesMost = 1 << 20;
/// The lost controllers may have given out producer ids that the survivor never heard of. A second
/// producer with such an id would have its batches taken for repeats.
constexpr std::int32_t kSkippedProducerIds = 1 << 26;
constexpr Duration kRescueRetryPause = milliseconds(50);

Task<RescueResult<node::DataFolder>> open_folder(port::Ports ports, std::string data_dir) {
    const std::string path = data_dir + "/meta";
    const auto bytes = co_await port::read_file(ports.disk, path, kMetaBytesMost);
    if (!bytes) {
        co_return unexpected(port::disk_failure("Cannot read", path, bytes.error()) +
                             ". Is that the data folder of a node?");
    }
    const auto meta = node::decode_node_meta(bytes->view());
    if (!meta) co_return unexpected("The file " + path + " is damaged: " + meta.error() + ".");
    if (meta->members.empty()) {
        co_return unexpected("The data folder " + data_dir + " was never part of a cluster.");
    }
    co_return co_await node::open_data_folder(ports, data_dir,
                                              {.node_id = meta->node_id, .is_clustered = true});
}

/// Folds the records from `next` on, and moves `next` behind them.
RescueResult<void> fold_batches(ByteView bytes, Offset& next, metadata::LogFold& fold) {
    record::ReaderScratch scratch;
    record::BatchSplitter batches(bytes);
    for (auto batch = batches.next(); batch && *batch; batch = batches.next()) {
        auto reader = record::BatchReader::open((*batch)->bytes, scratch);
        if (!reader) return unexpected(std::string(record::error_text(reader.error())));
        record::Record one;
        while (true) {
            const auto has_record = reader->next(one);
            if (!has_record) return unexpected(std::string(record::error_text(has_record.error())));
            if (!*has_record) break;
            const ByteView value = one.value.value_or(ByteView{});
            const auto known = metadata::decode_record(value);
            if (!known) return unexpected(known.error().text());
            (void)fold.fold(*known, one.offset, value.size());
        }
        next = (*batch)->header.next_offset();
    }
    return {};
}

/// Folds the whole log: the survivor commits all that it has.
Task<RescueResult<void>> fold_metadata(partition::PartitionPtr log, metadata::LogFold* fold) {
    Offset next = log->log_start_offset();
    if (next > Offset{0}) fold->skip();
    while (next < log->log_end_offset()) {
        const Offset from = next;
        const auto bytes = co_await log->read_records({.from = from,
                                                       .max_bytes = kReadBytes,
                                                       .at_least_one = true,
                                                       .limit = log->log_end_offset()});
        if (!bytes) co_return unexpected(std::string(partition::error_name(bytes.error())));
        DLOG_CO_TRY(fold_batches(bytes->view(), next, *fold));
        if (next <= from) co_return unexpected("it stops at offset " + std::to_string(from.value));
    }
    if (!fold->is_whole() || fold->state().cluster_id().empty()) {
        co_return unexpected(std::string("the node had not copied it yet"));
    }
    co_return {};
}

Task<void> survey_topic(partition::Shard* shard, const metadata::State* state,
                        metadata::TopicPtr topic, FolderSurvey* survey) {
    const metadata::TopicConfig config = metadata::effective_topic_config(
        topic->configs, state->broker_configs(metadata::kEveryNode));
    survey->has_encrypted_topics = survey->has_encrypted_topics || config.encrypts_values;
    for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
        FolderSurvey::Partition line{.topic = topic->name,
                                     .number = static_cast<std::int32_t>(i),
                                     .replicas = metadata::rescue_candidates(topic->partitions[i])};
        if (std::ranges::find(line.replicas, survey->node) != line.replicas.end()) {
            const PartitionId number(line.number);
            const auto log = co_await shard->open(
                {.topic = topic->name, .topic_id = topic->id, .partition = number},
                node::log_config_of(config), kNoEpoch);
            if (log) line.end = (*log)->log_end_offset();
            co_await shard->close(topic->id, number);
        }
        survey->partitions.push_back(std::move(line));
    }
}

Task<RescueResult<void>> survey_logs(partition::Shard* shard, FolderSurvey* survey) {
    const std::string unreadable = "This node's copy of the cluster's metadata cannot be used: ";
    const auto log = co_await shard->open({.topic = std::string(metadata::kMetadataTopicName),
                                           .topic_id = replicas::kMetadataGroup.topic,
                                           .partition = PartitionId(0)},
                                          {}, kNoEpoch);
    if (!log) co_return unexpected(unreadable + std::string(error_name(log.error())) + ".");
    metadata::LogFold fold;
    if (const auto folded = co_await fold_metadata(*log, &fold); !folded) {
        co_return unexpected(unreadable + folded.error() + ". Choose another node.");
    }
    const metadata::State& state = fold.state();
    if (state.feature_level() < metadata::kCopiesLevel) {
        co_return unexpected("A rescue needs feature level " +
                             std::to_string(metadata::kCopiesLevel) + ", and the cluster has " +
                             std::to_string(state.feature_level()) + ".");
    }
    survey->metadata_end = (*log)->log_end_offset();
    survey->metadata_epoch = (*log)->epoch_of(survey->metadata_end - 1);
    for (const auto& [id, node] : state.nodes()) survey->nodes.push_back(id);
    for (const auto& [name, topic] : state.topics()) {
        co_await survey_topic(shard, &state, topic, survey);
    }
    co_return {};
}

}  // namespace

Task<RescueResult<FolderSurvey>> survey_folder(port::Ports ports, std::string data_dir) {
    DLOG_CO_TRY_ASSIGN(const node::DataFolder folder, co_await open_folder(ports, data_dir));
    FolderSurvey survey{.node = folder.meta.node_id,
                        .cluster_id = folder.meta.cluster_id,
                        .is_refilling = folder.meta.is_refilling};
    partition::Shard shard(ports, {.data_dir = data_dir});
    const RescueResult<void> surveyed = co_await survey_logs(&shard, &survey);
    co_await shard.stop();
    // The task that has resumed this one still holds a partition, which must not outlive the shard.
    co_await port::yield(ports.spawn);
    if (!surveyed) co_return unexpected(surveyed.error());
    co_return survey;
}

Task<RescueResult<void>> mark_survivor(port::Ports ports, std::string data_dir) {
    DLOG_CO_TRY_ASSIGN(node::DataFolder folder, co_await open_folder(ports, data_dir));
    node::NodeMeta& meta = folder.meta;
    meta.rescue = {.count = meta.rescue.count + 1,
                   .id = static_cast<std::int64_t>(ports.entropy.next() >> 1 | 1),
                   .survivor = meta.node_id};
    meta.is_taking_over = true;
    // It would wait for nodes that are gone.
    meta.is_refilling = false;
    co_return co_await node::write_node_meta(ports, data_dir, meta);
}

Task<RescueResult<void>> take_over(node::Core* home) {
    node::NodeMeta& meta = home->shared.folder.meta;
    DLOG_ASSERT(meta.is_taking_over && meta.rescue.survivor == meta.node_id, meta.node_id);
    const metadata::AllocateProducerIds skip{.node = meta.node_id, .count = kSkippedProducerIds};
    while (!co_await home->shared.controller->allocate_producer_ids(skip)) {
        if (co_await home->stopping.pause_for(home->ports.clock, kRescueRetryPause)) continue;
        co_return unexpected(std::string("Stopped before this node took the cluster over."));
    }
    home->ports.log.warn(
        "this node has rescued the cluster and is its only controller: dlog cluster rescue shows "
        "the partitions without a quorum",
        {{"node", meta.node_id}});
    meta.is_taking_over = false;
    co_return co_await node::write_node_meta(home->ports, home->config.data_dir, meta);
}

void notice_rescue(node::Core& home, std::string_view cluster_name) {
    const node::ClusterName other = node::ClusterName::parse(cluster_name);
    const node::NodeMeta& meta = home.shared.folder.meta;
    const std::int32_t known = std::max(meta.rescue.count, home.shared.missed_rescue.count);
    if (other.id != meta.cluster_id) return;
    if (other.rescue.count == meta.rescue.count && other.rescue.id != meta.rescue.id) {
        return home.part<Rescues>().note_rival(other.rescue);
    }
    if (other.rescue.count <= known) return;
    // Only a person makes a folder the survivor: this one is older than the one that was chosen.
    if (other.rescue.survivor == meta.node_id) return;
    home.shared.missed_rescue = other.rescue;
    home.ports.log.warn("the cluster was rescued without this node, which starts again to join it",
                        {{"survivor", other.rescue.survivor}});
    if (home.config.restart) home.config.restart();
}

Task<void> keep_missed_rescue(node::Core* home) {
    if (home->shared.missed_rescue.count == 0) co_return;
    node::NodeMeta meta = home->shared.folder.meta;
    meta.rescue = home->shared.missed_rescue;
    meta.is_taking_over = false;
    const auto written = co_await node::write_node_meta(home->ports, home->config.data_dir, meta);
    if (!written) home->ports.log.error(written.error());
}

}  // namespace dlog::control
