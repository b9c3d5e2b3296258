#include "whole_nodes.h"

#include <algorithm>
#include <utility>

#include "bare_node.h"
#include "batches.h"
#include "control/cluster_side.h"
#include "daemon/feature.h"
#include "encrypted_hosts.h"
#include "group_clients.h"
#include "node/core.h"
#include "node/data_directory.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::simtest {

using port::Task;

BrokerProgram::BrokerProgram(sim::Host& host, node::NodeConfig config, Canary canary,
                             std::vector<CoreWatcher> watchers, StartGuest start_guest)
    : host_(host),
      config_(std::move(config)),
      watchers_(std::move(watchers)),
      start_guest_(std::move(start_guest)) {
    for (std::uint32_t core = 0; core < host.core_count(); ++core) {
        port::Ports& real = host.ports(CoreId(core));
        if (const auto keys = data_keys_of(host)) {
            encrypted_.push_back(
                std::make_unique<atrest::EncryptedDisk>(real, config_.data_dir, keys));
            ports_.push_back(encrypted_.back()->ports());
            continue;
        }
        eager_.push_back(std::make_unique<EagerDisk>(real.disk, real.spawn));
        const bool is_eager = canary == Canary::kAcknowledgesBeforeFlush;
        ports_.push_back({.clock = real.clock,
                          .disk = is_eager ? static_cast<port::Disk&>(*eager_.back()) : real.disk,
                          .net = real.net,
                          .spawn = real.spawn,
                          .entropy = real.entropy,
                          .log = real.log});
    }
    host.ports().spawn.spawn(start());
}

Task<void> BrokerProgram::start() {
    while (!is_stopping_) {
        node_ = std::make_unique<broker::Broker>(ports_, config_, daemon::add_feature_parts);
        const auto started = co_await node_->start();
        if (started) {
            for (const CoreWatcher& watcher : watchers_) {
                for (node::Core* core : cores()) host_.ports().spawn.spawn(watch(core, watcher));
            }
            if (start_guest_ && !is_stopping_) guest_ = start_guest_(*node_);
            co_return;
        }
        host_.log().warn("the node did not start", {{"reason", started.error()}});
        co_await node_->stop();
        node_.reset();
        co_await port::sleep_for(host_.ports().clock, milliseconds(100));
    }
}

Task<void> BrokerProgram::watch(node::Core* core, CoreWatcher watcher) {
    co_await port::hop(host_.ports().spawn, core->id());
    co_await watcher(core);
}

Task<void> BrokerProgram::stop() {
    is_stopping_ = true;
    if (guest_ != nullptr) co_await guest_->stop();
    if (node_ != nullptr) co_await node_->stop();
    has_stopped_ = true;
}

bool BrokerProgram::is_refilling() const {
    return std::ranges::any_of(cores(), [](node::Core* core) {
        return core->shared.dir.meta.is_refilling || core->cluster_side->keeper().is_opening() ||
               core->shared.cluster->at(core->id()).replicas().are_refilling();
    });
}

node::NodeConfig random_node_config(Random& random, const std::string& host_name) {
    node::NodeConfig config;
    config.listeners = {{.listen = {"0.0.0.0", 9092}, .advertised = {host_name, 9092}}};
    config.data_dir = "data";
    config.auto_create_topics = false;
    config.settings["autopilot.mode"] = "off";
    config.tail_bytes = static_cast<std::size_t>(random.between(0, 64)) * 1024;
    config.open_files_max = static_cast<std::size_t>(random.between(4, 60));
    config.retention_interval = milliseconds(random.between(50, 2000));
    config.checkpoint_interval = milliseconds(random.between(20, 3000));
    config.scrub_interval = milliseconds(random.between(500, 10'000));
    config.produce_in_flight_max = static_cast<std::uint32_t>(random.between(1, 8));
    config.groups.initial_rebalance_delay = milliseconds(random.between(0, 300));
    config.groups.session_timeout_min = milliseconds(100);
    config.groups.consumer_session_timeout = milliseconds(kSessionTimeoutMs);
    config.cleaner_backoff = milliseconds(random.between(10, 2000));
    config.offsets_topic_partitions = static_cast<std::int32_t>(random.between(1, 4));
    config.transactions_topic_partitions = 2;
    config.transactions.timeout_check_interval = milliseconds(500);
    config.fetch_session_slots_max = static_cast<std::uint32_t>(random.between(0, 3));
    config.metadata_segment_bytes = random.between(16, 64) * 1024;
    config.metadata_snapshot_bytes = static_cast<std::uint64_t>(random.between(500, 20'000));
    return config;
}

std::optional<Duration> wipe_disk(const std::vector<sim::Host*>& nodes, sim::Host& node,
                                  Timestamp now) {
    for (sim::Host* host : nodes) {
        const auto meta = node::decode_node_meta(plain_contents(*host, "data/meta"));
        if (!meta || meta->members.empty() || meta->is_refilling) return std::nullopt;
    }
    const auto meta = node::decode_node_meta(plain_contents(node, "data/meta"));
    node.disk().replace();
    return seconds(std::max(meta->epoch.value - node::first_epoch(now).value + 1, 0));
}

/// Keys that are written often and seldom; some logs have so few that whole batches go.
void make_topic_compacted(PlannedTopic& planned, Random& random) {
    constexpr std::int64_t kNever = 3600'000;
    const std::int64_t delete_retention_ms = random.chance(1, 2) ? kNever : random.between(0, 300);
    const auto set = [&planned](std::string name, std::string value) {
        planned.topic.configs.emplace_back(std::move(name), std::move(value));
    };
    set("delete.retention.ms", std::to_string(delete_retention_ms));
    set("min.cleanable.dirty.ratio", random.chance(1, 2) ? "0.01" : "0.5");
    if (random.chance(1, 4)) set("min.compaction.lag.ms", std::to_string(random.between(1, 300)));
    if (random.chance(1, 3)) {
        set("max.compaction.lag.ms", std::to_string(random.between(300, 2000)));
    }
    planned.rules.key_count =
        static_cast<std::uint32_t>(random.between(1, 4) * random.between(1, 60));
    planned.rules.drops_tombstones = delete_retention_ms < kNever;
}

namespace {

Task<void> check_replica(Clients& clients, node::Core& core, partition::PartitionPtr replica,
                         LogId log) {
    const std::uint64_t removed = core.shard.metrics().cleaner_removed_records;
    History::Reading reading = clients.history.begin_reading(log);
    reading.log_start_offset = replica->local_log_start_offset().value;
    const Offset end = replica->high_watermark();
    // The check covers the prefix that could be read.
    for (reading.end_offset = reading.log_start_offset; reading.end_offset < end.value;) {
        const auto bytes = co_await read_bytes(
            &core.ports.disk, replica,
            {.from = Offset(reading.end_offset), .max_bytes = 200'000, .at_least_one = true},
            &clients.history);
        if (!bytes || bytes->empty() || removed != core.shard.metrics().cleaner_removed_records)
            break;
        reading.end_offset =
            note_batches(clients.history, log, *bytes, reading.end_offset, &reading);
    }
    clients.history.check_replica(log, reading);
    --clients.readings_missing;
}

}  // namespace

void check_replicas(Clients& clients, const std::vector<sim::Host*>& nodes,
                    const std::vector<Target>& targets) {
    for (sim::Host* const host : nodes) {
        const auto* const program = static_cast<const BrokerProgram*>(host->program());
        if (program == nullptr || !program->is_ready()) continue;
        for (node::Core* const core : program->cores()) {
            for (const Target& target : targets) {
                const History::LogRules& rules = clients.history.rules(target.log);
                const node::TopicView* const view = core->view->find(target.topic);
                if (!rules.has_replicas || !rules.drops_tombstones || view == nullptr) continue;
                auto replica = core->shard.find(view->topic->id, PartitionId(target.partition));
                if (replica == nullptr) continue;
                ++clients.readings_missing;
                core->ports.spawn.spawn(
                    check_replica(clients, *core, std::move(replica), target.log));
            }
        }
    }
}

Task<void> make_and_use(Clients& clients, PlannedTopic planned, std::uint64_t seed,
                        std::vector<Target>& targets) {
    Random random(seed);
    ++clients.busy_producers;
    co_await make_topic(clients, planned.topic);
    for (std::int32_t at = 0; at < planned.topic.partitions; ++at) {
        Target target{
            .topic = planned.topic.name, .partition = at, .key_count = planned.rules.key_count};
        target.log =
            clients.history.add_log(target.topic + "-" + std::to_string(at), planned.rules);
        targets.push_back(target);
        const std::uint64_t producers = 1 + random.below(2);
        for (std::uint64_t one = 0; one < producers; ++one) {
            clients.ports.spawn.spawn(produce(
                clients, {.target = target,
                          // A loss of power takes back what the sequence numbers stand on.
                          .is_idempotent = !planned.rules.is_cached && random.chance(3, 4),
                          .codec = random.chance(1, 4) ? static_cast<int>(random.below(5)) : 0,
                          .seed = random.next()}));
        }
        clients.ports.spawn.spawn(consume(clients, target, random.next()));
        const bool may_lack = planned.rules.key_count > 0 || planned.rules.is_cached;
        if (may_lack || random.chance(1, 4)) {
            clients.ports.spawn.spawn(audit(clients, target, random.next()));
        }
    }
    --clients.busy_producers;
}

}  // namespace dlog::simtest
