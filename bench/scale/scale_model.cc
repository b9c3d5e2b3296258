/// What a cluster can do whose nodes run in the simulator, each on a core where every call to the
/// outside takes the time that it takes a real node:
///
///   scale_model NODES BATCH_BYTES CALL_NS KILOBYTE_NS MILLISECONDS [SEED]
///
/// Clients write records of 1 KiB with acks=all to three replicas, as much as the nodes take, for
/// so long by the simulated clock. Prints one JSON object.

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "broker/broker.h"
#include "client/admin/admin.h"
#include "client/cluster.h"
#include "client/producer/producer.h"
#include "daemon/feature.h"
#include "port/spawn.h"
#include "sim/world.h"

namespace {

using namespace dlog;
using port::Task;

constexpr std::int32_t kPartitionsPerNode = 24;
constexpr std::size_t kRecordBytes = 1024;
constexpr const char* kTopic = "load";

struct Plan {
    std::int32_t nodes = 0;
    std::size_t batch_bytes = 0;
    sim::ProcessorCosts costs;
    Duration span;
    std::uint64_t seed = 1;
};

std::string host_name(std::int32_t node) {
    return "n" + std::to_string(node);
}

class Member final : public sim::Program {
  public:
    Member(sim::Host& host, node::NodeConfig config)
        : node_(std::span(&host.ports(), 1), std::move(config), daemon::add_feature_parts) {
        host.ports().spawn.spawn(start(*this));
    }
    [[nodiscard]] bool is_ready() const { return node_.is_ready(); }

  private:
    static Task<void> start(Member& self) {
        const auto started = co_await self.node_.start();
        if (!started) std::fprintf(stderr, "%s\n", started.error().c_str());
    }
    broker::Broker node_;
};

/// Writes to the partitions that one node leads. Its own core costs nothing.
class Writer final : public sim::Program, client::DeliveryListener {
  public:
    Writer(sim::Host& host, const Plan& plan, std::int32_t node)
        : cluster_(host.ports(), {.bootstrap = {{host_name(node), 9092}}}),
          producer_(cluster_, {.batch_bytes_max = plan.batch_bytes, .memory_bytes_max = 16 << 20},
                    *this),
          node_(node) {}

    /// Makes the topic; `is_done` says that it is there.
    static Task<void> create_topic(Writer& self, std::int32_t partitions, bool& is_done) {
        const Instant deadline = self.cluster_.default_deadline();
        std::vector<client::NewTopic> topics{{.name = kTopic, .partition_count = partitions}};
        const auto made =
            co_await client::create_topics(self.cluster_, std::move(topics), deadline);
        is_done = made && made->front().result;
        if (!is_done) std::fprintf(stderr, "the topic could not be made\n");
    }

    /// Finds the partitions and writes a first record to each: files are made, and the producer has
    /// its id.
    static Task<void> prepare(Writer& self) {
        const auto topic =
            co_await self.cluster_.topic(kTopic, false, self.cluster_.default_deadline());
        if (!topic) co_return;
        for (std::size_t at = 0; at < (*topic)->partitions.size(); ++at) {
            if ((*topic)->partitions[at].leader != self.node_) continue;
            self.led_.push_back(static_cast<std::int32_t>(at));
        }
        self.producer_.start();
        for (std::size_t at = 0; at < self.led_.size(); ++at) co_await self.send(at);
    }

    static Task<void> write(Writer& self) {
        DLOG_ASSERT(self.is_prepared());
        for (std::size_t at = 0;; ++at) co_await self.send(at);
    }

    [[nodiscard]] bool is_prepared() const { return !led_.empty() && delivered_ == led_.size(); }

    [[nodiscard]] std::uint64_t delivered_records() const { return delivered_; }

  private:
    /// The next record, when there is room for it.
    Task<void> send(std::size_t at) {
        const client::ProducerRecord record{
            .topic = kTopic, .partition = led_[at % led_.size()], .value = ByteView(value_)};
        const auto taken = producer_.try_send(record);
        if (taken && !*taken) (void)co_await producer_.send(record);
    }
    void delivered(const client::Delivery& delivery) override {
        if (delivery.error == nullptr) delivered_ += delivery.tags.size();
    }

    client::Cluster cluster_;
    client::Producer producer_;
    NodeId node_;
    const std::vector<std::uint8_t> value_ = std::vector<std::uint8_t>(kRecordBytes, 'x');
    std::vector<std::int32_t> led_;
    std::uint64_t delivered_ = 0;
};

/// A quiet data centre: a fast network, disks that take as long as good ones do.
sim::Options quiet() {
    sim::Options options;
    options.core.hop = {microseconds(1), microseconds(5)};
    options.core.timer = {nanoseconds(0), microseconds(50)};
    options.disk.read = options.disk.write = {microseconds(5), microseconds(50)};
    options.disk.names = options.disk.write;
    options.disk.sync = {microseconds(100), microseconds(500)};
    options.disk.capacity_bytes = 1ULL << 40;
    options.net.latency = {microseconds(20), microseconds(100)};
    options.net.segment_bytes_max = 256 << 10;
    options.net.cut = {};
    options.net.window_bytes_min = options.net.window_bytes_max = 4 << 20;
    return options;
}

struct Totals {
    std::uint64_t records = 0;
    std::uint64_t calls = 0;
    std::uint64_t bytes = 0;
};

class Model {
  public:
    explicit Model(const Plan& plan) : plan_(plan), world_(plan.seed, quiet()) {
        for (std::int32_t node = 1; node <= plan.nodes; ++node) add_node(node);
    }

    [[nodiscard]] bool set_up() {
        const auto is_ready = [](sim::Host* host) {
            return static_cast<Member&>(*host->program()).is_ready();
        };
        if (!world_.run_until([&] { return std::ranges::all_of(nodes_, is_ready); }, seconds(60))) {
            return false;
        }
        for (std::int32_t node = 1; node <= plan_.nodes; ++node) add_writer(node);
        bool is_made = false;
        writers_.front()->ports().spawn.spawn(
            Writer::create_topic(writer(0), plan_.nodes * kPartitionsPerNode, is_made));
        if (!world_.run_until([&] { return is_made; }, seconds(60))) return false;
        // Leaders find their places.
        world_.run_for(seconds(20));
        const auto spawn_each = [&](Task<void> (*task)(Writer&)) {
            for (std::size_t at = 0; at < writers_.size(); ++at) {
                writers_[at]->ports().spawn.spawn(task(writer(at)));
            }
        };
        spawn_each(Writer::prepare);
        const auto is_prepared = [](sim::Host* host) {
            return static_cast<Writer&>(*host->program()).is_prepared();
        };
        const auto are_prepared = [&] { return std::ranges::all_of(writers_, is_prepared); };
        if (!world_.run_until(are_prepared, seconds(60))) return false;
        for (sim::Host* host : nodes_) host->processor().costs = plan_.costs;
        spawn_each(Writer::write);
        world_.run_for(milliseconds(200));
        return true;
    }

    void measure() {
        const Totals before = totals();
        world_.run_for(plan_.span);
        const Totals after = totals();
        const auto records = static_cast<double>(after.records - before.records);
        const auto calls = static_cast<double>(after.calls - before.calls);
        const auto bytes = static_cast<double>(after.bytes - before.bytes);
        const double work_ns = calls * static_cast<double>(plan_.costs.call.ns) +
                               bytes / 1000 * static_cast<double>(plan_.costs.kilobyte.ns);
        std::printf(
            "{\"records_per_second\": %.0f, \"calls_per_record\": %.5f, "
            "\"bytes_per_record\": %.1f, \"busy\": %.3f}\n",
            records / plan_.span.seconds(), calls / records, bytes / records,
            work_ns / static_cast<double>(plan_.span.ns) / plan_.nodes);
    }

  private:
    void add_node(std::int32_t node) {
        node::NodeConfig config;
        config.node_id = NodeId(node);
        config.listeners = {{.listen = {"0.0.0.0", 9092}, .advertised = {host_name(node), 9092}}};
        config.data_dir = "data";
        if (plan_.nodes > 1) {
            for (std::int32_t other = 1; other <= plan_.nodes; ++other) {
                config.cluster_nodes[NodeId(other)] = {host_name(other), 9190};
            }
        }
        config.default_replication_factor = std::min(plan_.nodes, 3);
        config.tail_bytes = 8 << 20;
        nodes_.push_back(&world_.add_host(host_name(node)));
        nodes_.back()->boot(
            [config](sim::Host& host) { return std::make_unique<Member>(host, config); });
    }
    void add_writer(std::int32_t node) {
        writers_.push_back(&world_.add_host("client" + std::to_string(node)));
        writers_.back()->boot(
            [this, node](sim::Host& host) { return std::make_unique<Writer>(host, plan_, node); });
    }
    [[nodiscard]] Writer& writer(std::size_t at) {
        return static_cast<Writer&>(*writers_[at]->program());
    }
    [[nodiscard]] Totals totals() {
        Totals sum;
        for (std::size_t at = 0; at < writers_.size(); ++at) {
            sum.records += writer(at).delivered_records();
        }
        for (sim::Host* host : nodes_) {
            sum.calls += host->processor().calls();
            sum.bytes += host->processor().bytes();
        }
        return sum;
    }

    const Plan plan_;
    sim::World world_;
    std::vector<sim::Host*> nodes_;
    std::vector<sim::Host*> writers_;
};

/// False when there is an argument that is no whole number, or too few of them.
bool parse(int count, char** arguments, Plan& plan) {
    std::int64_t numbers[6] = {0, 0, 0, 0, 0, 1};
    if (count < 6 || count > 7) return false;
    for (int at = 1; at < count; ++at) {
        const std::string_view text = arguments[at];
        const char* const end = text.data() + text.size();
        const auto [stop, error] = std::from_chars(text.data(), end, numbers[at - 1]);
        if (error != std::errc() || stop != end || numbers[at - 1] < 0) return false;
    }
    plan = {.nodes = static_cast<std::int32_t>(numbers[0]),
            .batch_bytes = static_cast<std::size_t>(numbers[1]),
            .costs = {.call = nanoseconds(numbers[2]), .kilobyte = nanoseconds(numbers[3])},
            .span = milliseconds(numbers[4]),
            .seed = static_cast<std::uint64_t>(numbers[5])};
    return plan.nodes > 0 && plan.batch_bytes > 0 && plan.span.ns > 0;
}

}  // namespace

int main(int count, char** arguments) {
    Plan plan;
    if (!parse(count, arguments, plan)) {
        std::fprintf(stderr,
                     "usage: scale_model NODES BATCH_BYTES CALL_NS KILOBYTE_NS MILLISECONDS "
                     "[SEED]\n");
        return 2;
    }
    Model model(plan);
    if (!model.set_up()) {
        std::fprintf(stderr, "the cluster did not come up\n");
        return 1;
    }
    model.measure();
    return 0;
}
