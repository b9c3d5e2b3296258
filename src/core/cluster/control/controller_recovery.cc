#include "control/controller_recovery.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "control/controller.h"
#include "control/unclean_recovery.h"
#include "metadata/log_replayer.h"
#include "metadata/records.h"
#include "metadata/recovery/unclean_recovery.h"
#include "node/core.h"
#include "node/data_directory.h"
#include "partition/hybrid_clock.h"
#include "partition/shard.h"
#include "port/disk_failure.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "record/batch.h"
#include "record/reader.h"
#include "replicas/group_journal.h"
#include "replicas/partition_owner.h"
#include "replicas/replica_log.h"

namespace dlog::control {

using port::Task;

namespace {

template <class T>
using RecoveryResult = std::expected<T, std::string>;

constexpr std::size_t kReadBytes = 1 << 20;
/// The lost controllers may have allocated producer ids unknown to the survivor. If such an id were
/// reused, the new producer's batches would be dropped as duplicates.
constexpr std::int32_t kSkippedProducerIds = 1 << 26;

Task<RecoveryResult<node::DataDirectory>> open_dir(port::Ports ports, std::string data_dir) {
    DLOG_CO_TRY(co_await node::check_data_format(&ports.disk, data_dir));
    DLOG_CO_TRY_ASSIGN(const auto meta, co_await node::read_node_meta(ports, data_dir));
    if (!meta) {
        co_return unexpected("The directory " + data_dir +
                             " has no file meta. Is this a node's data directory?");
    }
    if (meta->members.empty()) {
        co_return unexpected("The data directory " + data_dir + " was never part of a cluster.");
    }
    co_return co_await node::open_data_dir(ports, data_dir,
                                           {.node_id = meta->node_id, .is_clustered = true});
}

/// Replays the records from `next` on, and advances `next` past them.
RecoveryResult<void> fold_batches(ByteView bytes, Offset& next, metadata::LogReplayer& fold) {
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

/// Replays the whole log, including uncommitted records, because the survivor commits everything it
/// has.
Task<RecoveryResult<void>> fold_metadata(partition::PartitionPtr log, metadata::LogReplayer* fold) {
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
        if (next <= from)
            co_return unexpected("the log ends unexpectedly at offset " +
                                 std::to_string(from.value));
    }
    if (!fold->is_whole() || fold->state().cluster_id().empty()) {
        co_return unexpected(std::string("the node never finished replicating it"));
    }
    co_return {};
}

Task<void> survey_topic(replicas::ReplicaLogs logs, const metadata::State* state,
                        metadata::TopicPtr topic, DirectorySurvey* survey) {
    const metadata::TopicConfig config = metadata::effective_topic_config(
        topic->spec(), state->broker_configs(metadata::kEveryNode));
    survey->has_encrypted_topics = survey->has_encrypted_topics || config.encrypts_values;
    for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
        DirectorySurvey::Partition line{
            .topic = topic->name,
            .number = static_cast<std::int32_t>(i),
            .replicas = metadata::recovery_candidates(topic->partitions[i])};
        if (std::ranges::find(line.replicas, survey->node) != line.replicas.end()) {
            const PartitionId number(line.number);
            const auto log = co_await replicas::open_replica_log(
                logs,
                {.topic = topic->catalog.first_name, .topic_id = topic->id, .partition = number},
                node::log_config_of(config));
            if (log) line.end = (*log)->log_end_offset();
            co_await logs.shard.close(topic->id, number);
        }
        survey->partitions.push_back(std::move(line));
    }
}

Task<RecoveryResult<void>> survey_logs(replicas::ReplicaLogs logs, DirectorySurvey* survey) {
    const std::string unreadable = "This node's copy of the cluster metadata is unusable: ";
    const auto log =
        co_await replicas::open_replica_log(logs,
                                            {.topic = std::string(kMetadataTopicName),
                                             .topic_id = replicas::kMetadataGroup.topic,
                                             .partition = PartitionId(0)},
                                            {});
    if (!log) co_return unexpected(unreadable + std::string(error_name(log.error())) + ".");
    metadata::LogReplayer fold;
    if (const auto folded = co_await fold_metadata(*log, &fold); !folded) {
        co_return unexpected(unreadable + folded.error() + ". Choose another node.");
    }
    const metadata::State& state = fold.state();
    survey->metadata_end = (*log)->log_end_offset();
    survey->metadata_epoch = (*log)->epoch_of(survey->metadata_end - 1);
    for (const auto& [id, node] : state.nodes()) survey->nodes.push_back(id);
    for (const auto& [name, topic] : state.topics()) {
        co_await survey_topic(logs, &state, topic, survey);
    }
    co_return {};
}

}  // namespace

Task<RecoveryResult<DirectorySurvey>> survey_dir(port::Ports ports, std::string data_dir) {
    DLOG_CO_TRY_ASSIGN(const node::DataDirectory dir, co_await open_dir(ports, data_dir));
    DirectorySurvey survey{.node = dir.meta.node_id,
                           .cluster_id = dir.meta.cluster_id,
                           .is_refilling = dir.meta.is_refilling};
    DLOG_CO_TRY_ASSIGN(const auto clocks, co_await partition::read_clocks(ports, data_dir));
    partition::Shard shard(ports, {.data_dir = data_dir});
    shard.hybrid_clock().restore(clocks);
    DLOG_CO_TRY_ASSIGN(auto journals,
                       co_await replicas::open_group_journals(
                           ports, data_dir, 1, [](const auto&) { return CoreId{0}; }));
    replicas::GroupJournal journal(ports, shard.flusher(), std::move(journals.front()));
    const RecoveryResult<void> surveyed =
        co_await survey_logs({ports, shard, journal, survey.node}, &survey);
    co_await shard.stop();
    co_await journal.stop();
    // The task that resumed this coroutine still holds a partition, which must not outlive the
    // shard.
    co_await port::yield(ports.spawn);
    if (!surveyed) co_return unexpected(surveyed.error());
    co_return survey;
}

Task<RecoveryResult<void>> mark_survivor(port::Ports ports, std::string data_dir) {
    DLOG_CO_TRY_ASSIGN(node::DataDirectory dir, co_await open_dir(ports, data_dir));
    node::NodeMeta& meta = dir.meta;
    meta.rescue = {.count = meta.rescue.count + 1,
                   .id = static_cast<std::int64_t>(ports.entropy.next() >> 1 | 1),
                   .survivor = meta.node_id};
    meta.is_taking_over = true;
    // A replica rebuild would wait forever for the lost nodes.
    meta.is_refilling = false;
    co_return co_await node::write_node_meta(ports, data_dir, meta);
}

Task<RecoveryResult<void>> take_over(node::Core* home) {
    node::NodeMeta& meta = home->shared.dir.meta;
    DLOG_ASSERT(meta.is_taking_over && meta.rescue.survivor == meta.node_id, meta.node_id);
    const metadata::AllocateProducerIds skip{.node = meta.node_id, .count = kSkippedProducerIds};
    while (!co_await home->shared.controller->allocate_producer_ids(skip)) {
        if (co_await home->stopping.pause_for(home->ports.clock, kElectionRetryPause)) continue;
        co_return unexpected(std::string("Stopped before the unclean recovery finished."));
    }
    home->ports.log.warn(
        "this node is the only controller after an unclean recovery; run dlog cluster recover to "
        "list partitions without a quorum",
        {{"node", meta.node_id}});
    meta.is_taking_over = false;
    co_return co_await node::write_node_meta(home->ports, home->config.data_dir, meta);
}

void detect_recovery(node::Core& home, std::string_view cluster_name) {
    const node::ClusterName other = node::ClusterName::parse(cluster_name);
    const node::NodeMeta& meta = home.shared.dir.meta;
    const std::int32_t known = std::max(meta.rescue.count, home.shared.missed_rescue.count);
    if (other.id != meta.cluster_id) return;
    if (other.rescue.count == meta.rescue.count && other.rescue.id != meta.rescue.id) {
        return home.part<UncleanRecoveries>().note_rival(other.rescue);
    }
    if (other.rescue.count <= known) return;
    // The peer names this node as the survivor of a recovery that it does not know, so this data
    // directory is an older copy. Do not adopt that role: only an operator can assign it.
    if (other.rescue.survivor == meta.node_id) return;
    home.shared.missed_rescue = other.rescue;
    home.ports.log.warn("the cluster was recovered without this node; restarting to rejoin it",
                        {{"survivor", other.rescue.survivor}});
    if (home.config.restart) home.config.restart();
}

Task<void> save_missed_recovery(node::Core* home) {
    if (home->shared.missed_rescue.count == 0) co_return;
    node::NodeMeta meta = home->shared.dir.meta;
    meta.rescue = home->shared.missed_rescue;
    meta.is_taking_over = false;
    const auto written = co_await node::write_node_meta(home->ports, home->config.data_dir, meta);
    if (!written) home->ports.log.error(written.error());
}

}  // namespace dlog::control
