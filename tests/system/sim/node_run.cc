#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "clients.h"
#include "counters.h"
#include "encrypted_hosts.h"
#include "fault_run.h"
#include "group_clients.h"
#include "library_clients.h"
#include "metadata/features.h"
#include "operators.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "receipts.h"
#include "rule_clients.h"
#include "run.h"
#include "sim/world.h"
#include "snapshot_readers.h"
#include "sql_sessions.h"
#include "time_history.h"
#include "transactions.h"
#include "whole_nodes.h"

namespace dlog::simtest {

namespace {

using port::Task;

constexpr std::int64_t kFlushMsMax = 2000;
constexpr std::int64_t kSkewMsMax = 3000;
/// In parts in a thousand, many times that of real clocks.
constexpr std::int64_t kDriftMax = 10;
/// More than the default retention, and less than a jump that a node ignores by itself.
constexpr std::int64_t kWrongDaysMin = 8;
constexpr std::int64_t kWrongDaysMax = 14;
/// The SQL commits that must succeed during a lasting fault.
constexpr std::size_t kProbeCommits = 5;
/// More than any flush.ms, with what a slow disk adds.
constexpr Duration kFlushed = milliseconds(5 * kFlushMsMax);

PlannedTopic random_topic(Random& random, std::uint64_t number, std::int32_t node_count,
                          bool must_cache, bool may_spread) {
    PlannedTopic planned;
    planned.rules.has_replicas = node_count > 1;
    TopicToMake& topic = planned.topic;
    topic.name = "t" + std::to_string(number);
    topic.partitions = static_cast<std::int32_t>(random.between(1, 3));
    const auto set = [&topic](std::string name, std::int64_t value) {
        topic.configs.emplace_back(std::move(name), std::to_string(value));
    };
    set("internal.segment.bytes", random.between(16, 64) * 1024);
    set("index.interval.bytes", random.between(1, 4096));
    if (random.chance(1, 2)) set("segment.ms", random.between(50, 5000));
    const bool is_compacted = random.chance(1, 3);
    if (is_compacted) make_topic_compacted(planned, random);
    const bool keeps_old = is_compacted && random.chance(2, 3);
    if (is_compacted) {
        topic.configs.emplace_back("cleanup.policy", keeps_old ? "compact" : "compact,delete");
    }
    if (random.chance(1, 3)) {
        set("retention.bytes", random.between(8, 200) * 1024);
        planned.rules.may_drop_old = !keeps_old;
    }
    if (random.chance(1, 4)) {
        set("retention.ms", random.between(500, 60'000));
        planned.rules.may_drop_old = !keeps_old;
    }
    const bool is_spread = may_spread && !is_compacted && !must_cache && random.chance(1, 2);
    if (is_spread) {
        topic.replicas = static_cast<std::int16_t>(node_count);
        topic.configs.emplace_back("replication.mode", "record");
    }
    if (must_cache || (!is_spread && random.chance(1, 4))) {
        planned.rules.is_cached = true;
        topic.configs.emplace_back("write.caching", "true");
        set("flush.ms", random.between(1, kFlushMsMax));
        if (random.chance(1, 3)) set("flush.messages", random.between(1, 200));
        if (random.chance(1, 3)) set("flush.bytes", random.between(1, 20'000));
    }
    return planned;
}

/// Lets the autopilot move leaders and replicas, and replace those of a node that is down briefly.
void enable_autopilot(node::NodeConfig& config) {
    config.settings["autopilot.mode"] = "act";
    config.settings["autopilot.interval.ms"] = "200";
    config.settings["autopilot.node.lost.ms"] = "1000";
    config.settings["autopilot.balance.min.bytes.per.second"] = "0";
}

/// One node, or the nodes of a cluster.
class NodeLevel final : public Level {
  public:
    NodeLevel(const RunOptions& options, std::int32_t node_count, bool has_sql)
        : Level(options.seed ^ 0x40de5eedULL), node_count_(node_count) {
        quiet_min = milliseconds(20);
        quiet_max = milliseconds(900);
        off_max = milliseconds(is_cluster() ? 1500 : 300);
        flush_max = kFlushed;
        if (has_sql) {
            sql_.emplace(history).canary = options.canary;
            quiet_max = milliseconds(2500);
            return;
        }
        // Runs without transactions are what they were before there were any.
        if (is_cluster() && options.seed % 4 == 1) {
            Random chooser(options.seed);
            applications_ = {.topic = "steps",
                             .partitions = static_cast<std::int32_t>(chooser.between(1, 3)),
                             .applications = static_cast<std::uint32_t>(chooser.between(1, 3)),
                             .seed = chooser.next(),
                             .has_idler = chooser.chance(1, 3)};
        }
        if (options.seed % 4 == 1) times_.emplace(history, "steps");
        if (options.seed % 4 == 3) {
            Random chooser(options.seed);
            counters_ = {.topic = "counters",
                         .counters = static_cast<std::size_t>(chooser.between(1, 6)),
                         .clients = static_cast<std::uint64_t>(chooser.between(2, 4)),
                         .seed = chooser.next()};
        }
        if (options.seed % 4 == 2) {
            Random chooser(options.seed);
            receipts_ = {.topic = "proven",
                         .clients = static_cast<std::uint64_t>(chooser.between(1, 3)),
                         .seed = chooser.next()};
        }
    }

    Stage set_up(sim::World& world, const RunOptions& options) override {
        Nodes served;
        std::map<NodeId, port::Endpoint> cluster;
        for (std::int32_t node = 1; node <= node_count_; ++node) {
            const std::string name = is_cluster() ? "n" + std::to_string(node) : "node";
            served.push_back({name, 9092});
            cluster[NodeId(node)] = {name, 9190};
        }
        for (const port::Endpoint& endpoint : served) {
            nodes_.push_back(
                &world.add_host(endpoint.host, static_cast<std::uint32_t>(random.between(1, 3))));
        }
        if (options.is_encrypted) {
            for (sim::Host* const node : nodes_) encrypt_host(*node);
        }
        client_host_ = &world.add_host("clients");
        clients_ = std::make_unique<Clients>(client_host_->ports(), history, std::move(served));
        clients_->canary = options.canary;
        clients_->is_upgraded = !is_cluster() || random.chance(2, 3);
        choose_faults(options);
        node::NodeConfig config = random_node_config(random, "");
        config.is_encrypted = options.is_encrypted;
        if (is_cluster()) {
            config.cluster_nodes = cluster;
            const std::int16_t replicas = needs_five_replicas() ? 5 : 3;
            config.default_replication_factor = replicas;
            config.offsets_topic_replication_factor = replicas;
            config.transactions_topic_replication_factor = replicas;
            if (options.seed % 5 == 4) enable_autopilot(config);
        }
        for (std::size_t at = 0; at < nodes_.size(); ++at) {
            if (is_cluster()) {
                skews_[nodes_[at]] = milliseconds(random.between(-kSkewMsMax, kSkewMsMax));
                nodes_[at]->set_wall_skew(skews_[nodes_[at]]);
                nodes_[at]->set_clock_drift(random.between(-kDriftMax, kDriftMax));
            }
            config.node_id = NodeId(static_cast<std::int32_t>(at) + 1);
            config.listeners.front().advertised.host = nodes_[at]->name();
            nodes_[at]->boot([this, config, canary = options.canary](sim::Host& host) mutable {
                const bool is_restarted = host.life() > 1 && clients_->may_upgrade;
                const bool is_old = !clients_->is_upgraded && !is_restarted;
                if (!is_old) new_programs_.insert(&host);
                config.feature_level = is_old ? metadata::kLatestFeatureLevel : kNextFeatureLevel;
                std::vector<CoreWatcher> watchers;
                if (times_) watchers.push_back(std::bind_front(&TimeHistory::watch, &*times_));
                StartGuest guest;
                if (sql_) guest = std::bind_front(start_sql_sessions, std::ref(*sql_));
                return std::make_unique<BrokerProgram>(host, config, canary, std::move(watchers),
                                                       std::move(guest));
            });
        }
        return {.nodes = nodes_, .others = {client_host_}};
    }

    sim::Host* prepare_fault(FaultRun& run) override {
        if (mistimed_ != nullptr) {
            const std::int64_t days = random.between(kWrongDaysMin, kWrongDaysMax);
            mistimed_->log().info("FAULT: the clock is wrong");
            mistimed_->set_wall_skew(seconds((random.chance(1, 2) ? days : -days) * 86'400));
        }
        if (!damaged_.empty() && random.chance(1, 2)) run.restart_damaged(damaged_);
        if (fragile != nullptr && random.chance(1, 2)) run.restart_damaged({fragile});
        if (has_lasting_fault_ && !targets_.empty() && random.chance(1, 2)) {
            has_lasting_fault_ = false;
            run.endure_lasting_fault();
        }
        return nullptr;
    }

    [[nodiscard]] bool is_fully_replicated() const override {
        return std::ranges::none_of(nodes_, [](sim::Host* node) {
            return static_cast<BrokerProgram*>(node->program())->is_refilling();
        });
    }
    void begin_probes() override {
        probes_ = targets_.size();
        if (sql_) probed_commits_ = sql_->committed.size() + kProbeCommits;
        for (const Target& target : targets_) {
            client_spawn().spawn(probe_tail(*clients_, target, random.next()));
        }
    }
    [[nodiscard]] std::string stuck_probes() const override {
        if (clients_->tail_probes != probes_) return "a partition was not written and read";
        return sql_commits() < probed_commits_ ? "too few SQL transactions committed" : "";
    }

    void start() override {
        // Records that a node loses with its power may go later, under a leader without them.
        if (is_cluster() && fragile == nullptr) history.set_unsynced_at_risk(true);
        const std::uint64_t topics = sql_ ? 1 : 1 + random.below(3);
        for (std::uint64_t at = 0; at < topics; ++at) {
            PlannedTopic planned = random_topic(random, at, node_count_, fragile && at == 0,
                                                is_cluster() && !needs_five_replicas());
            if (clients_->canary == Canary::kDropsTombstones) {
                planned.rules.drops_tombstones = false;
            }
            if (planned.topic.replicas > 0) spread_topics_.insert(planned.topic.name);
            client_spawn().spawn(
                make_and_use(*clients_, std::move(planned), random.next(), targets_));
        }
        sql_ ? start_sql() : start_groups();
        if (times_) client_spawn().spawn(jump_clocks(this, random.next()));
        if (times_) client_spawn().spawn(check_plain_cuts(*clients_, targets_, random.next()));
        if (random.chance(1, 4)) client_spawn().spawn(change_rules(*clients_, random.next()));
        if (applications_) {
            client_spawn().spawn(run_applications(*clients_, steps_, *applications_));
        }
        if (counters_) {
            client_spawn().spawn(run_counters(*clients_, counter_history_, *counters_));
        }
        if (receipts_) {
            client_spawn().spawn(run_receipts(*clients_, receipt_history_, *receipts_));
        }
        if (random.chance(1, 2)) client_spawn().spawn(churn(*clients_, "churn", random.next()));
        if (!clients_->is_upgraded) client_spawn().spawn(upgrade(*clients_));
        if (is_cluster() && !needs_five_replicas() && random.chance(1, 2)) {
            client_spawn().spawn(
                move_partitions(*clients_, targets_, spread_topics_, random.next()));
        }
    }

    void stop_writing() override {
        clients_->is_producing = false;
        if (sql_) sql_->is_writing = false;
    }
    [[nodiscard]] bool is_quiet() const override {
        return clients_->busy_producers == 0 && (!sql_ || sql_->busy_sessions == 0);
    }
    [[nodiscard]] bool awaits_restarts() const override {
        return applications_ && clients_->may_upgrade && new_programs_.size() < nodes_.size();
    }

    void begin_readings() override {
        clients_->readings_missing =
            static_cast<std::uint32_t>(targets_.size() + groups_made_.size()) +
            (applications_ ? 1 : 0) + (counters_ ? 1 : 0) + (receipts_ ? 1 : 0) + (sql_ ? 1 : 0);
        check_replicas(*clients_, nodes_, targets_);
        if (sql_) {
            ++sql_->wanted_audit;
            client_spawn().spawn(check_splits(*clients_, ranged_records_));
        }
        if (applications_) {
            client_spawn().spawn(check_applications(*clients_, steps_, *applications_));
        }
        if (counters_) {
            client_spawn().spawn(check_counters(*clients_, counter_history_, *counters_));
        }
        if (receipts_) {
            client_spawn().spawn(check_receipts(*clients_, receipt_history_, *receipts_));
        }
        for (sim::Host* const node : nodes_) {
            if (node->disk().image.files_under("data/set-aside").empty()) continue;
            history.fail("a replica began anew, and nobody had changed its records");
        }
        for (const GroupPlan& plan : groups_made_) {
            client_spawn().spawn(check_offsets(*clients_, groups_, plan));
        }
        for (const Target& target : targets_) {
            client_spawn().spawn(read_whole(*clients_, target));
        }
    }
    [[nodiscard]] bool are_readings_done() const override {
        const auto is_done = [this](const auto& one) { return one.second == sql_->wanted_audit; };
        return clients_->readings_missing == 0 &&
               (!sql_ || std::ranges::count_if(sql_->finished_audits, is_done) == node_count_);
    }

    std::pair<std::string, LogId> any_partition(sim::Host& node) override {
        // The other replicas have the damaged records only if none of them lost its disk.
        if (targets_.empty() || has_new_disks_ || !damaged_.empty()) return {};
        const Target& target = targets_[random.below(targets_.size())];
        // A loss of power may have left one copy of records that were acknowledged from memory.
        if (is_cluster() && history.is_cached(target.log)) return {};
        // Two copies are enough to survive damage on one node.
        if (spread_topics_.contains(target.topic)) {
            if (corrupt_spread_ == nullptr) corrupt_spread_ = &node;
            if (corrupt_spread_ != &node) return {};
        }
        has_corruption_ = true;
        const std::string prefix =
            "data/topics/" + target.topic + "/" + std::to_string(target.partition) + "-";
        for (const std::string& path : node.disk().image.files_under("data/topics")) {
            if (path.starts_with(prefix)) return {port::parent_path(path), target.log};
        }
        return {};
    }

    /// One disk at a time: what was acknowledged is on two nodes at least.
    std::optional<Duration> replace_disk(sim::Host& node) override {
        if (!is_cluster() || has_corruption_ || !random.chance(1, 3)) return std::nullopt;
        const bool is_intact = std::ranges::find(damaged_, &node) == damaged_.end();
        if ((!damaged_.empty() && is_intact) || mistimed_ == &node) return std::nullopt;
        Timestamp now = client_host_->ports().clock.wall_now();
        // A clock that jumps may be at its lowest when the node starts.
        now.ms += times_ ? -kSkewMsMax : skews_.at(&node).ms();
        const auto wait = wipe_disk(nodes_, node, now);
        has_new_disks_ = has_new_disks_ || wait.has_value();
        return wait;
    }

    [[nodiscard]] const GroupHistory& groups() const { return groups_; }
    [[nodiscard]] std::uint64_t cut_checks() const { return times_ ? times_->cut_checks() : 0; }
    [[nodiscard]] const StepHistory& steps() const { return steps_; }
    [[nodiscard]] const CounterHistory& counters() const { return counter_history_; }
    [[nodiscard]] const ReceiptHistory& receipts() const { return receipt_history_; }
    [[nodiscard]] std::size_t sql_commits() const { return sql_ ? sql_->committed.size() : 0; }
    [[nodiscard]] std::uint64_t leases() const { return leases_; }

  private:
    [[nodiscard]] bool is_cluster() const { return node_count_ > 1; }
    /// The damaged nodes must be a minority of each partition's replicas.
    [[nodiscard]] bool needs_five_replicas() const { return damaged_.size() > 1; }
    [[nodiscard]] port::Spawn& client_spawn() { return client_host_->ports().spawn; }

    void choose_faults(const RunOptions& options) {
        Random chooser(options.seed);
        if (is_cluster() && options.seed % 3 == 2 && !options.is_encrypted) {
            const std::size_t first = chooser.below(nodes_.size());
            damaged_.push_back(nodes_[first]);
            if (node_count_ == 5 && options.seed % 48 >= 24) {
                damaged_.push_back(nodes_[(first + 1 + chooser.below(4)) % 5]);
            }
        }
        if (is_cluster() && options.seed % 5 == 3 && !times_) {
            mistimed_ = nodes_[chooser.below(nodes_.size())];
        }
        has_lasting_fault_ = is_cluster() && options.seed % (sql_ ? 2 : 7) == 0;
        // A DROP is acknowledged once the faulty node's metadata lease has ended.
        if (sql_) fault_overtime = seconds(10);
        if (is_cluster() && options.seed % 6 == 0 && !has_lasting_fault_) {
            fragile = nodes_[chooser.below(nodes_.size())];
        }
    }

    /// Steps wall clocks in both directions, so that the cluster's time goes back too.
    static Task<void> jump_clocks(NodeLevel* self, std::uint64_t seed) {
        Random random(seed);
        while (self->clients_->is_producing) {
            sim::Host* const node = self->nodes_[random.below(self->nodes_.size())];
            self->skews_[node] = milliseconds(random.between(-kSkewMsMax, kSkewMsMax));
            node->set_wall_skew(self->skews_[node]);
            co_await port::sleep_for(self->clients_->ports.clock,
                                     milliseconds(random.between(10, 500)));
        }
    }

    /// The groups' own topic, in segments so small that compaction has to do with them.
    static Task<void> make_small_offsets_topic(Clients& clients, std::uint64_t seed) {
        Random random(seed);
        const std::string segment_bytes = std::to_string(random.between(4000, 8000));
        co_await make_topic(clients, {.name = "__consumer_offsets",
                                      .partitions = static_cast<std::int32_t>(random.between(1, 3)),
                                      .configs = {{"cleanup.policy", "compact"},
                                                  {"internal.segment.bytes", segment_bytes},
                                                  {"min.cleanable.dirty.ratio", "0.01"}}});
    }

    /// A topic with members of a group on it.
    static Task<void> make_and_share(Clients& clients, GroupHistory& groups, GroupPlan plan,
                                     std::vector<GroupPlan>& plans) {
        Random random(plan.seed);
        ++clients.busy_producers;
        co_await make_topic(clients, {.name = plan.topic, .partitions = plan.partitions});
        plan.topic_id = co_await find_topic_id(clients, plan.topic);
        if (random.chance(2, 3)) co_await make_small_offsets_topic(clients, random.next());
        plans.push_back(plan);
        const std::uint64_t members = 1 + random.below(4);
        for (std::uint64_t at = 0; at < members; ++at) {
            plan.seed = random.next();
            plan.name = plan.group + "-" + std::to_string(at);
            plan.instance_id = random.chance(1, 3) ? "i" + std::to_string(at) : "";
            clients.ports.spawn.spawn(be_member(clients, groups, plan));
        }
        --clients.busy_producers;
    }

    void start_sql() {
        client_spawn().spawn(make_sql_tables(*clients_));
        contend_for_lease(*clients_, random.next(), leases_);
        client_spawn().spawn(write_across_splits(*clients_, random.next(), ranged_records_));
    }

    void start_groups() {
        for (const GroupKind kind :
             {GroupKind::kClassic, GroupKind::kConsumer, GroupKind::kMixed}) {
            if (!random.chance(1, 3)) continue;
            const std::string name =
                "cnm"[static_cast<int>(kind)] + std::to_string(random.below(1000));
            GroupPlan plan{.group = name,
                           .kind = kind,
                           .topic = "shared-" + name,
                           .partitions = static_cast<std::int32_t>(random.between(1, 5)),
                           .seed = random.next()};
            client_spawn().spawn(make_and_share(*clients_, groups_, std::move(plan), groups_made_));
        }
    }

    const std::int32_t node_count_;
    std::unique_ptr<Clients> clients_;
    std::vector<Target> targets_;
    GroupHistory groups_{history};
    std::vector<GroupPlan> groups_made_;
    StepHistory steps_{history};
    std::optional<ApplicationsPlan> applications_;
    std::set<const sim::Host*> new_programs_;
    std::optional<TimeHistory> times_;
    CounterHistory counter_history_{history};
    std::optional<CountersPlan> counters_;
    ReceiptHistory receipt_history_{history};
    std::optional<ReceiptsPlan> receipts_;
    std::optional<SqlHistory> sql_;
    std::size_t probed_commits_ = 0;
    std::uint64_t leases_ = 0;
    std::set<std::uint64_t> ranged_records_;
    bool has_corruption_ = false;
    bool has_new_disks_ = false;
    /// Topics with replication.mode=record, and the only node on which their files are damaged.
    std::set<std::string> spread_topics_;
    sim::Host* corrupt_spread_ = nullptr;
    /// In some runs, the only nodes whose files are damaged, and one whose clock stays wrong.
    std::vector<sim::Host*> damaged_;
    sim::Host* mistimed_ = nullptr;
    bool has_lasting_fault_ = false;  ///< still to come
    std::uint64_t probes_ = 0;        ///< started so far
    std::vector<sim::Host*> nodes_;
    std::map<sim::Host*, Duration> skews_;  ///< of their clocks from the clients'
    sim::Host* client_host_ = nullptr;
};

RunResult run_nodes(const RunOptions& options, std::int32_t count, bool has_sql = false) {
    NodeLevel level(options, count, has_sql);
    FaultRun run(options, level);
    RunResult result = run.run();
    result.commits = level.groups().commits();
    result.migrations = level.groups().migrations();
    result.transactions = level.steps().commits();
    result.cut_checks = level.cut_checks();
    result.snapshots = level.steps().snapshots();
    result.increments = level.counters().increments();
    result.receipts = level.receipts().receipts();
    result.sql_commits = level.sql_commits();
    result.leases = level.leases();
    return result;
}

}  // namespace

RunResult run_node(const RunOptions& options) {
    return run_nodes(options, 1);
}

RunResult run_brokers(const RunOptions& options) {
    const std::uint64_t kind = options.seed % 16;
    return run_nodes(options, kind == 2 ? 7 : kind % 4 == 0 ? 5 : 3);
}

RunResult run_sql(const RunOptions& options) {
    return run_nodes(options, options.seed % 8 == 1 ? 5 : 3, true);
}

}  // namespace dlog::simtest
