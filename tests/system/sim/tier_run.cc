// The level `tiers`: four whole nodes with tiered topics, and an object store with faults.
#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "broker/testing_tiers.h"
#include "node/core.h"
#include "node/tier_settings.h"
#include "operators.h"
#include "protocol/messages/delete_records.h"
#include "run.h"
#include "tier_history.h"
#include "time_history.h"
#include "transactions.h"
#include "whole_nodes.h"

namespace dlog::simtest {

namespace {

using broker::testing::StoreFaults;
using broker::testing::StoreRequest;
using partition::PartitionPtr;
using port::Task;

constexpr std::int32_t kTierNodes = 4;
constexpr std::int64_t kTierSkewMsMax = 100;
constexpr std::int64_t kTierSegmentBytes = 16 << 10;
constexpr std::int64_t kLocalBytesMax = 8 << 10;
constexpr Duration kTierPatience = seconds(60);
/// This topic keeps all its records, and has one partition.
constexpr std::string_view kKeptTopic = "kept";
constexpr std::string_view kKeptPartition = "kept-0";

TopicConfigs tiered_configs(Random& random) {
    TopicConfigs configs = {{"remote.storage.enable", "true"}};
    if (random.chance(1, 2)) {
        configs.emplace_back("local.retention.ms", std::to_string(random.between(1, 300)));
    } else {
        configs.emplace_back("local.retention.bytes",
                             std::to_string(random.between(1, kLocalBytesMax)));
    }
    return configs;
}

PlannedTopic tiered_topic(Random& random, std::string_view name) {
    PlannedTopic planned{.topic = {.name = std::string(name), .configs = tiered_configs(random)},
                         .rules = {.has_replicas = true}};
    TopicConfigs& configs = planned.topic.configs;
    configs.emplace_back("internal.segment.bytes", std::to_string(kTierSegmentBytes));
    configs.emplace_back("index.interval.bytes", std::to_string(random.between(1, 4096)));
    if (random.chance(1, 2)) {
        configs.emplace_back("segment.ms", std::to_string(random.between(100, 1000)));
    }
    return planned;
}

enum class TierVariant : std::uint8_t {
    kRetentionBytes,
    kRetentionTime,
    kDeleteRecords,
    kCached,
    kSpread,
    kCompacted,
    kPlain,  ///< It is not tiered, and shows that the twin agrees with a plain topic.
    kCount,
};

PlannedTopic variant_topic(Random& random, TierVariant variant) {
    PlannedTopic planned = tiered_topic(random, "variant");
    TopicConfigs& configs = planned.topic.configs;
    planned.topic.partitions = random.chance(1, 4) ? 2 : 1;
    planned.rules.may_drop_old = variant <= TierVariant::kRetentionTime;
    if (variant == TierVariant::kRetentionBytes) {
        configs.emplace_back("retention.bytes", std::to_string(random.between(24, 64) << 10));
    } else if (variant == TierVariant::kRetentionTime) {
        configs.emplace_back("retention.ms", std::to_string(random.between(800, 4000)));
    } else if (variant == TierVariant::kCached) {
        planned.rules.is_cached = true;
        configs.emplace_back("write.caching", "true");
        configs.emplace_back("flush.ms", std::to_string(random.between(1, 1000)));
    } else if (variant == TierVariant::kSpread) {
        planned.topic.replicas = kTierNodes;
        configs.emplace_back("replication.mode", "record");
    } else if (variant == TierVariant::kCompacted) {
        std::erase_if(configs, [](const auto& one) { return one.first.starts_with("local."); });
        make_topic_compacted(planned, random);
        configs.emplace_back("cleanup.policy", "compact");
    } else if (variant == TierVariant::kPlain) {
        configs.erase(configs.begin(), configs.begin() + 2);
    }
    return planned;
}

node::TierSettings random_tier_settings(Random& random) {
    node::TierSettings settings;
    settings.url = "memory://";
    settings.cache_bytes = static_cast<std::uint64_t>(random.between(64, 512)) << 10;
    settings.segment_bytes = static_cast<std::uint64_t>(random.between(1, 12)) << 10;
    settings.segment_age = milliseconds(random.between(50, 500));
    settings.delete_delay = milliseconds(random.between(400, 800));
    settings.orphan_age = seconds(2);
    settings.interval = milliseconds(random.between(20, 150));
    settings.page_entries = static_cast<std::size_t>(random.between(2, 24));
    settings.chunk_bytes = static_cast<std::size_t>(random.between(200, 4000));
    return settings;
}

StoreFaults random_store_faults(Random& random) {
    const auto rate = [&random] {
        return random.chance(1, 3) ? static_cast<std::uint32_t>(random.between(2, 20)) : 0;
    };
    StoreFaults faults;
    if (random.chance(1, 4)) faults.latency_max = milliseconds(random.between(10, 150));
    faults.error_rate = rate();
    faults.late_rate = rate();
    faults.corrupt_read_rate = rate();
    faults.is_down = random.chance(1, 8);
    return faults;
}

class TierLevel final : public Level {
  public:
    explicit TierLevel(const RunOptions& options)
        : Level(options.seed ^ 0x71e25eedULL),
          variant_(TierVariant(options.seed % std::to_underlying(TierVariant::kCount))),
          store_(options.seed) {
        quiet_min = milliseconds(20);
        off_max = milliseconds(800);
        rounds_min = 4;
        flush_max = milliseconds(variant_ == TierVariant::kCached ? 3000 : 0);
        if (options.seed % 2 == 1) times_.emplace(history, "steps");
    }

    Stage set_up(sim::World& world, const RunOptions& options) override {
        world_ = &world;
        node::NodeConfig config = random_node_config(random, "");
        Nodes served;
        for (std::int32_t node = 1; node <= kTierNodes; ++node) {
            const std::string name = "n" + std::to_string(node);
            nodes_.push_back(&world.add_host(name, random.chance(1, 2) ? 2 : 1));
            nodes_.back()->set_wall_skew(milliseconds(random.between(0, kTierSkewMsMax)));
            served.push_back({name, 9092});
            config.cluster_nodes[NodeId(node)] = {name, 9190};
        }
        client_host_ = &world.add_host("clients");
        clients_ = std::make_unique<Clients>(client_host_->ports(), history, std::move(served));
        clients_->produce_pause_max = milliseconds(150);
        config.default_replication_factor = 3;
        config.offsets_topic_replication_factor = 3;
        config.transactions_topic_replication_factor = 3;
        config.offsets_topic_partitions = 1;
        config.transactions_topic_partitions = 1;
        // A reassignment changes the preferred leader, and this transfers the leadership to it.
        config.leader_check_interval = milliseconds(random.between(300, 1500));
        const node::TierSettings settings = random_tier_settings(random);
        for (std::size_t at = 0; at < nodes_.size(); ++at) {
            config.node_id = NodeId(static_cast<std::int32_t>(at) + 1);
            boot(*nodes_[at], config, settings);
        }
        store_.on_request = [this, is_traced = options.is_traced](
                                sim::Host& host, StoreRequest request, const std::string& name) {
            if (request == awaited_request_) requester_ = &host;
            if (!is_traced) return;
            host.log().info("STORE", {{"request", name_of(request)}, {"name", name}});
        };
        return {.nodes = nodes_, .others = {client_host_}};
    }

    void start() override {
        history.set_unsynced_at_risk(true);
        spawn(make_and_use(*clients_, tiered_topic(random, kKeptTopic), random.next(), targets_));
        wait_until([this] { return !targets_.empty(); }, "the first topic was not created");
        if (targets_.empty()) return;
        spawn(repeat_batch(*clients_, targets_.front(), random.next()));
        spawn(make_and_use(*clients_, variant_topic(random, variant_), random.next(), targets_));
        if (variant_ == TierVariant::kDeleteRecords) spawn(delete_records(random.next()));
        if (times_) {
            applications_ = {.topic = "steps",
                             .applications = 3,
                             .seed = random.next(),
                             .configs = tiered_configs(random)};
            applications_->configs.emplace_back("internal.segment.bytes", "1024");
            spawn(run_applications(*clients_, steps_, *applications_));
        }
        if (random.chance(1, 2)) {
            spawn(churn(*clients_, std::string(TierHistory::kDeletedTopic), random.next(),
                        tiered_configs(random), milliseconds(random.between(0, 800))));
        }
        std::set<std::string> on_all_nodes;
        if (variant_ == TierVariant::kSpread) on_all_nodes.insert("variant");
        spawn(move_partitions(*clients_, targets_, on_all_nodes, random.next()));
        world_->run_for(milliseconds(random.between(0, 1000)));
    }

    sim::Host* prepare_fault(FaultRun& run) override {
        if (random.chance(1, 6)) check_tail_during_outage(run);
        store_.faults = random_store_faults(random);
        sim::Host* victim = nullptr;
        if (random.chance(1, 3)) {
            victim = await_store_request();
        } else if (random.chance(1, 3)) {
            victim = await_list_change();
        }
        if (victim != nullptr) world_->run_for(microseconds(random.between(0, 12'000)));
        return victim;
    }

    void stop_writing() override {
        clients_->is_producing = false;
        store_.faults = {};
    }
    [[nodiscard]] bool is_quiet() const override { return clients_->busy_producers == 0; }

    /// Makes sure that every run crosses the boundary, also on a replica that was installed.
    void settle() override {
        if (!history.failures().empty()) return;
        spawn(produce(*clients_,
                      {.target = targets_.front(), .seed = random.next(), .records = 600}));
        wait_until([this] { return is_quiet(); }, "the last records were not acknowledged");
        if (!wait_for([this] { return find_large_log(); })) return;
        const std::uint64_t installs = tiers_.installs();
        const NodeId leader = move_to_empty_node();
        const auto is_leading = [&] {
            return std::ranges::any_of(replicas_on(leader), [](const PartitionPtr& one) {
                return one->key().topic == kKeptTopic && one->leadership().is_here;
            });
        };
        if (!wait_until(is_leading, "the new replica did not become the leader")) return;
        const std::uint64_t repeats = clients_->repeated_batches;
        wait_until([&] { return clients_->repeated_batches > repeats + 1; },
                   "the new leader did not acknowledge a retried batch");
        wait_until([&] { return tiers_.installs() > installs; }, "no replica was installed");
        const auto has_checked_all = [this] {
            const auto checks = tiers_.remote_checks(std::string(kKeptPartition));
            return checks.reads > 0 && checks.timestamps > 0 && checks.cuts > 0;
        };
        wait_until(has_checked_all, "no read, timestamp lookup or cut was served remotely");
    }

    void begin_readings() override {
        clients_->readings_missing =
            static_cast<std::uint32_t>(targets_.size()) + (applications_ ? 1 : 0);
        check_replicas(*clients_, nodes_, targets_);
        if (applications_) spawn(check_applications(*clients_, steps_, *applications_));
        for (const Target& target : targets_) spawn(read_whole(*clients_, target));
    }
    [[nodiscard]] bool are_readings_done() const override {
        return clients_->readings_missing == 0;
    }

    void finish() override {
        clients_->is_ending = true;
        if (!wait_for([this] { return find_large_log(); })) return;
        if (!wait_for([this] { return tiers_.find_store_difference(); })) return;
        for (const Target& target : targets_) tiers_.check_remote_copy(name_of(target), target.log);
    }

    /// Local files are not corrupted at this level, so that any disk may be replaced.
    std::pair<std::string, LogId> any_partition(sim::Host& /*node*/) override { return {}; }
    std::optional<Duration> replace_disk(sim::Host& node) override {
        if (!random.chance(1, 4)) return std::nullopt;
        return wipe_disk(nodes_, node, client_host_->ports().clock.wall_now());
    }

    void add_totals(RunResult& result) const {
        result.transactions = steps_.commits();
        result.snapshots = steps_.snapshots();
        result.cut_checks = tiers_.remote_checks().cuts + (times_ ? times_->cut_checks() : 0);
        result.remote_reads = tiers_.remote_checks().reads;
        result.installs = tiers_.installs();
    }

  private:
    static std::string name_of(const Target& target) {
        return target.topic + "-" + std::to_string(target.partition);
    }
    static std::string_view name_of(StoreRequest request) {
        constexpr std::string_view kNames[] = {"list",  "read",   "create",
                                               "write", "commit", "remove"};
        return kNames[std::to_underlying(request)];
    }
    void spawn(Task<void> task) { client_host_->ports().spawn.spawn(std::move(task)); }

    void boot(sim::Host& host, node::NodeConfig config, node::TierSettings settings) {
        config.listeners.front().advertised.host = host.name();
        settings.make_store = [this, &host](const port::Ports& ports) {
            return store_.open(*world_, host, ports.clock);
        };
        config.tier = std::make_shared<node::TierSettings>(std::move(settings));
        std::vector<CoreWatcher> watchers = {std::bind_front(&TierHistory::watch_tails, &tiers_),
                                             std::bind_front(&TierHistory::watch_lookups, &tiers_),
                                             std::bind_front(&TierHistory::watch_lists, &tiers_)};
        if (times_) watchers.push_back(std::bind_front(&TimeHistory::watch, &*times_));
        host.boot([config, watchers](sim::Host& booted) {
            return std::make_unique<BrokerProgram>(booted, config, Canary::kNone, watchers);
        });
    }

    /// The pointers must be released before the node dies.
    [[nodiscard]] std::vector<PartitionPtr> replicas_on(NodeId node) const {
        const auto* program = static_cast<BrokerProgram*>(host_of(node).program());
        std::vector<PartitionPtr> all;
        if (program == nullptr || !program->is_ready()) return all;
        for (node::Core* core : program->cores()) {
            std::ranges::copy(core->shard.partitions(), std::back_inserter(all));
        }
        return all;
    }
    [[nodiscard]] sim::Host& host_of(NodeId node) const {
        return *nodes_[static_cast<std::size_t>(node.value - 1)];
    }

    /// Runs until `find_obstacle` returns an empty string. If it never does, that is the failure.
    bool wait_for(const std::function<std::string()>& find_obstacle) {
        const Instant deadline = world_->now() + kTierPatience;
        while (history.failures().empty()) {
            const std::string obstacle = find_obstacle();
            if (obstacle.empty()) return true;
            if (world_->now() >= deadline) history.fail(obstacle);
            world_->run_for(milliseconds(50));
        }
        return false;
    }
    bool wait_until(const std::function<bool()>& is_done, const std::string& failure) {
        return wait_for([&] { return is_done() ? std::string() : failure; });
    }

    // --- Faults

    sim::Host* await_store_request() {
        awaited_request_ =
            StoreRequest(random.below(std::to_underlying(StoreRequest::kRemove) + 1));
        requester_ = nullptr;
        world_->run_until([this] { return requester_ != nullptr; }, milliseconds(600));
        return requester_;
    }

    /// Returns the coordinator that has just appended a change, or the last user of the store.
    sim::Host* await_list_change() {
        struct Replica {
            sim::Host* host;
            const partition::Partition* partition;
            Offset end;
        };
        std::vector<PartitionPtr> held;
        std::vector<Replica> replicas;
        for (NodeId node(1); node.value <= kTierNodes; ++node.value) {
            for (const PartitionPtr& one : replicas_on(node)) {
                if (one->key().topic != "__tiers") continue;
                held.push_back(one);
                replicas.push_back({&host_of(node), one.get(), one->log_end_offset()});
            }
        }
        sim::Host* coordinator = nullptr;
        const auto has_changed = [&] {
            for (const Replica& one : replicas) {
                if (one.partition->log_end_offset() > one.end) coordinator = one.host;
            }
            return coordinator != nullptr;
        };
        awaited_request_ = StoreRequest::kCommit;
        if (!world_->run_until(has_changed, milliseconds(600))) return nullptr;
        return random.chance(1, 2) ? coordinator : requester_;
    }

    /// Neither a start, an election, a produce nor a read of the tail may wait for the store.
    void check_tail_during_outage(FaultRun& run) {
        run.heal();
        store_.faults = {.is_hanging = true};
        sim::Host& node = *nodes_[random.below(nodes_.size())];
        node.log().info("FAULT: the object store hangs");
        run.restart_after(node, FaultRun::Death::kKill);
        const std::uint64_t probes = clients_->tail_probes;
        spawn(probe_tail(*clients_, targets_.front(), random.next()));
        wait_until([&] { return clients_->tail_probes > probes; },
                   "the tail was not served during an outage of the store");
        wait_until([&] { return static_cast<BrokerProgram*>(node.program())->is_ready(); },
                   "a node did not start during an outage of the store");
    }

    Task<void> delete_records(std::uint64_t seed) {
        Random chooser(seed);
        ++clients_->busy_producers;
        while (clients_->is_producing) {
            co_await port::sleep_for(clients_->ports.clock,
                                     milliseconds(chooser.between(50, 1500)));
            const Target target = targets_.back();
            if (target.topic == kKeptTopic) continue;
            Offset& deleted_to = tiers_.deleted_to[name_of(target)];
            const std::int64_t end = history.begin_reading(target.log).known_end;
            // Recent records stay, because a retry of a deleted batch may be appended again.
            const std::int64_t offset =
                (deleted_to.value + chooser.between(deleted_to.value, end)) / 2;
            deleted_to = Offset(offset);
            history.asked_to_delete(target.log, offset);
            protocol::DeleteRecordsRequest request;
            request.topics.push_back(
                {.name = target.topic,
                 .partitions = {{.partition_index = target.partition, .offset = offset}}});
            request.timeout_ms = 2000;
            Wire wire(clients_->ports, clients_->nodes,
                      {.topic = target.topic, .partition = target.partition});
            const auto reply = co_await Wire::call(wire, 2, std::move(request));
            if (!reply) continue;
            const auto code = reply->message.topics.at(0).partitions.at(0).error_code;
            if (code == protocol::ErrorCode::kNone) history.deleted(target.log, offset);
        }
        --clients_->busy_producers;
    }

    // --- The end

    /// Describes a replica that local retention has yet to shrink, if there is one.
    [[nodiscard]] std::string find_large_log() const {
        for (NodeId node(1); node.value <= kTierNodes; ++node.value) {
            for (const PartitionPtr& one : replicas_on(node)) {
                if (!one->config().tier.is_enabled || one->config().compacts) continue;
                const bool is_small = std::cmp_less_equal(
                    one->status().size_bytes, kLocalBytesMax + one->config().segment_bytes);
                const bool has_dropped = one->local_log_start_offset() > Offset(0);
                if (is_small && (has_dropped || one->key().topic != kKeptTopic)) continue;
                return "the local log of " + one->key().topic + " on node " +
                       std::to_string(node.value) + " does not shrink: it has " +
                       std::to_string(one->status().size_bytes) + " bytes";
            }
        }
        return {};
    }

    /// Makes the node without a replica of the kept topic its preferred leader, and returns it.
    NodeId move_to_empty_node() {
        std::vector<std::int32_t> replicas;
        const auto find_empty = [&] {
            replicas.clear();
            bool has_empty = false;
            for (NodeId node(1); node.value <= kTierNodes; ++node.value) {
                const bool is_empty = std::ranges::none_of(replicas_on(node), [](const auto& one) {
                    return one->key().topic == kKeptTopic;
                });
                replicas.insert(is_empty ? replicas.begin() : replicas.end(), node.value);
                has_empty = has_empty || is_empty;
            }
            return has_empty;
        };
        wait_until(find_empty, "a removed replica was not deleted");
        replicas.resize(3);
        spawn(reassign(*clients_, targets_.front(), replicas));
        return NodeId(replicas.front());
    }

    const TierVariant variant_;
    broker::testing::MemoryStore store_;
    TierHistory tiers_{history, store_, milliseconds(kTierSkewMsMax)};
    std::optional<TimeHistory> times_;
    StepHistory steps_{history};
    std::optional<ApplicationsPlan> applications_;
    std::unique_ptr<Clients> clients_;
    std::vector<Target> targets_;  ///< The first is the partition of the kept topic.
    sim::World* world_ = nullptr;
    std::vector<sim::Host*> nodes_;
    sim::Host* client_host_ = nullptr;
    /// The last host that sent a request of this kind to the store.
    StoreRequest awaited_request_ = StoreRequest::kCommit;
    sim::Host* requester_ = nullptr;
};

}  // namespace

RunResult run_tiers(const RunOptions& options) {
    TierLevel level(options);
    FaultRun run(options, level);
    RunResult result = run.run();
    level.add_totals(result);
    return result;
}

}  // namespace dlog::simtest
