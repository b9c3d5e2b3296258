// Implements testing_clusters.h. It is a test file, because only test files may start whole nodes.
#include <doctest/doctest.h>

#include <algorithm>

#include "base/result.h"
#include "broker/testing_nodes.h"
#include "client/admin/admin.h"
#include "client/admin/groups.h"
#include "client/consumer/read_committed.h"
#include "mirror/comparison.h"
#include "mirror/testing_clusters.h"
#include "sim/run_task.h"

namespace dlog::mirror::testing {

namespace {

using broker::testing::NodeProgram;

struct Process final : sim::Program {
    Process(sim::Host& host, const Site& from, const Site& to, Values* said, ClusterPair::Work body,
            bool uses_rounds)
        : source(host.ports(), from.config),
          target(host.ports(), to.config),
          sites{source, target, [said](const std::string& text) { said->push_back(text); }},
          work(std::move(body)) {
        host.ports().spawn.spawn(run(this, uses_rounds));
    }
    static Task<void> run(Process* self, bool uses_rounds) {
        if (self->work) {
            co_await self->work(self->sites);
        } else {
            MirrorConfig config{.interval = milliseconds(300)};
            if (uses_rounds) config.snapshot_topics.emplace();
            self->mirror.emplace(self->sites, config);
            co_await self->mirror->run();
        }
        self->has_ended = true;
    }

    client::Cluster source;
    client::Cluster target;
    Sites sites;
    ClusterPair::Work work;
    std::optional<Mirror> mirror;
    bool has_ended = false;
};

void add_page(Contents& contents, const Page& page, Offset from) {
    client::AbortedTransactions aborted;
    for (const auto& [producer, first] : page.aborted) aborted.add(producer, first);
    record::ReaderScratch scratch;
    for (const auto& batch : page.batches) {
        if (batch.header.record_count == 0) continue;
        contents.batches.emplace_back(batch.header.base_offset.value, batch.header.crc);
        if (aborted.must_skip(batch.header, batch.bytes).value()) continue;
        auto reader = record::BatchReader::open(batch.bytes, scratch).value();
        for (record::Record record; reader.next(record).value();) {
            if (record.offset >= from) contents.committed.emplace_back(as_text(*record.value));
        }
    }
}

Task<Result<Contents>> read_all(Reader* reader, std::string topic, std::int32_t partition) {
    client::Cluster& cluster = reader->cluster();
    cluster.forget_topic(topic);
    DLOG_CO_TRY_ASSIGN(const auto info,
                       co_await cluster.shape_of(topic, cluster.default_deadline()));
    DLOG_CO_TRY_ASSIGN(const LogView log, co_await view_of(*reader, {topic, info->id, partition}));
    Contents contents{.range = log.range};
    for (Offset next = log.range.start; next < log.range.end;) {
        DLOG_CO_TRY_ASSIGN(const Page page,
                           co_await reader->read(log.place, next, ReadKind::kBulk));
        if (page.batches.empty()) break;
        add_page(contents, page, std::exchange(next, page.next));
    }
    co_return contents;
}

}  // namespace

Application::Application(Site& site, std::string transactional_id)
    : producer(*site.client,
               {.may_create_topics = false, .transactional_id = std::move(transactional_id)},
               *this) {
    producer.start();
}

void Application::delivered(const client::Delivery& delivery) {
    if (delivery.error != nullptr) return;
    for (const std::uint64_t tag : delivery.tags) acknowledged.push_back(sent.at(tag));
}

Task<bool> Application::send(std::string topic, std::int32_t partition, Values values) {
    const std::size_t expected = acknowledged.size() + values.size();
    for (const std::string& value : values) {
        sent.push_back(value);
        const auto taken = co_await producer.send({.topic = topic,
                                                   .partition = partition,
                                                   .key = as_bytes(value).first(1),
                                                   .value = as_bytes(value),
                                                   .tag = sent.size() - 1});
        if (!taken) break;
    }
    co_await producer.flush();
    co_return acknowledged.size() == expected;
}

ClusterPair::ClusterPair(std::uint64_t seed, std::int32_t nodes)
    : world(seed), application_host(world.add_host("application")) {
    add_site(east, "east", nodes);
    add_site(west, "west", nodes);
    const auto is_ready = [](sim::Host* host) {
        return static_cast<NodeProgram*>(host->program())->has_started;
    };
    const auto are_ready = [&] {
        return std::ranges::all_of(east.hosts, is_ready) &&
               std::ranges::all_of(west.hosts, is_ready);
    };
    REQUIRE_MESSAGE(world.run_until(are_ready, seconds(30)), world.last_lines(40));
}

ClusterPair::~ClusterPair() {
    for (const auto& application : applications_) run(application->producer.close());
    applications_.clear();
    east.client.reset();
    west.client.reset();
}

void ClusterPair::add_site(Site& site, const std::string& name, std::int32_t nodes) {
    node::NodeConfig config;
    config.data_dir = "data";
    config.default_replication_factor = nodes;
    config.offsets_topic_replication_factor = static_cast<std::int16_t>(nodes);
    config.offsets_topic_partitions = 1;
    config.transactions_topic_replication_factor = static_cast<std::int16_t>(nodes);
    config.transactions_topic_partitions = 1;
    config.settings = {{"group.initial.rebalance.delay.ms", "0"}};
    REQUIRE(node::apply_settings(config).has_value());
    for (std::int32_t node = 1; node <= nodes && nodes > 1; ++node) {
        config.cluster_nodes[NodeId(node)] = {name + std::to_string(node), 9190};
    }
    for (std::int32_t node = 1; node <= nodes; ++node) {
        const port::Endpoint address{name + std::to_string(node), 9092};
        config.node_id = NodeId(node);
        config.listeners = {{.listen = {"0.0.0.0", 9092}, .advertised = address}};
        site.hosts.push_back(&world.add_host(address.host));
        site.hosts.back()->boot(
            [config](sim::Host& host) { return std::make_unique<NodeProgram>(host, config); });
        site.config.bootstrap.push_back(address);
    }
    site.config.request_timeout = seconds(10);
    site.config.connection.connect_timeout = seconds(1);
    site.client = std::make_unique<client::Cluster>(application_host.ports(), site.config);
    site.config.connection.client_id = transfer::kCopyClientId;
}

void ClusterPair::run(Task<void> task) {
    const bool has_ended = sim::run_task(world, application_host.ports(), std::move(task));
    DLOG_ASSERT(has_ended, world.seed(), world.last_lines(40));
}

sim::Host& ClusterPair::start(Site& from, Site& to, Work work) {
    sim::Host& host = world.add_host("process" + std::to_string(++process_count_));
    host.boot([this, &from, &to, work](sim::Host& booted) {
        return std::make_unique<Process>(booted, from, to, &said, work, uses_rounds);
    });
    return host;
}

bool ClusterPair::run_process(Site& from, Site& to, Work work, std::uint64_t calls_max) {
    sim::Host& host = start(from, to, std::move(work));
    const auto& process = static_cast<Process&>(*host.program());
    const bool is_over = world.run_until(
        [&] { return process.has_ended || host.processor().calls() >= calls_max; }, seconds(600));
    REQUIRE_MESSAGE(is_over, world.last_lines(40));
    const bool has_ended = process.has_ended;
    world.kill(host);
    return has_ended;
}

sim::Host& ClusterPair::start_mirror(Site& from, Site& to) {
    return start(from, to, nullptr);
}

Status ClusterPair::status_of(sim::Host& host) {
    return static_cast<Process&>(*host.program()).mirror->status();
}

Status ClusterPair::mirror_once(Site& from, Site& to, MirrorConfig config) {
    config.is_once = true;
    if (uses_rounds) config.snapshot_topics.emplace();
    Status status;
    run_process(from, to, [&](Sites& sites) -> Task<void> {
        Mirror mirror(sites, config);
        co_await mirror.run();
        status = mirror.status();
    });
    return status;
}

Status ClusterPair::read_status(Site& from, Site& to) {
    Result<Status> status;
    run_process(from, to, [&](Sites& sites) -> Task<void> {
        status = co_await mirror::read_status(sites, Selection());
    });
    REQUIRE_MESSAGE(status.has_value(), status.error().text());
    return *status;
}

bool ClusterPair::eventually(const std::function<bool()>& condition) {
    for (const Instant end = world.now() + seconds(60); world.now() < end;) {
        if (condition()) return true;
        world.run_for(milliseconds(250));
    }
    return false;
}

Application& ClusterPair::add_application(Site& site, std::string transactional_id) {
    return *applications_.emplace_back(
        std::make_unique<Application>(site, std::move(transactional_id)));
}

void ClusterPair::create(Site& site, std::string topic, std::int32_t partitions, Configs configs) {
    const auto made = run(client::create_topics(
        *site.client, {{std::move(topic), partitions, -1, std::move(configs)}},
        site.client->default_deadline()));
    REQUIRE(made.has_value());
    REQUIRE_MESSAGE(made->at(0).result.has_value(), made->at(0).result.error().text());
}

bool ClusterPair::write(Site& site, std::string topic, Values values, std::int32_t partition) {
    site.client->forget_topic(topic);
    return run(add_application(site).send(std::move(topic), partition, std::move(values)));
}

Contents ClusterPair::read(Site& site, std::string topic, std::int32_t partition) {
    Reader reader(*site.client);
    const auto contents = run(read_all(&reader, std::move(topic), partition));
    run(reader.close());
    return contents.value_or(Contents());
}

bool ClusterPair::are_same(const std::string& topic, std::int32_t partition) {
    const Contents one = read(east, topic, partition);
    const Contents other = read(west, topic, partition);
    return one.range.end != kNoOffset && one.range.start == other.range.start &&
           one.range.end == other.range.end && one.batches == other.batches &&
           one.committed == other.committed;
}

void ClusterPair::commit(Site& site, std::string group, std::string topic, std::int64_t offset) {
    const auto done = run(client::commit_offsets(*site.client, std::move(group), {},
                                                 {{std::move(topic), 0, Offset(offset), ""}},
                                                 site.client->default_deadline()));
    REQUIRE_MESSAGE(done.has_value(), done.error().text());
}

std::int64_t ClusterPair::committed(Site& site, std::string group) {
    const auto offsets = run(
        client::committed_offsets(*site.client, std::move(group), site.client->default_deadline()));
    return offsets && !offsets->empty() ? offsets->front().offset.value : -1;
}

bool ClusterPair::has_said(std::string_view part) const {
    return std::ranges::any_of(said, [&](const std::string& text) { return text.contains(part); });
}

}  // namespace dlog::mirror::testing
