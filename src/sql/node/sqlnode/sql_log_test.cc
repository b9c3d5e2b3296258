// Tests how SQL reads and writes the log, against a complete node on real threads.
#include <doctest/doctest.h>

#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/broker.h"
#include "daemon/feature.h"
#include "kafka/internal_net.h"
#include "node/cross_core.h"
#include "partition/hybrid_clock.h"
#include "reactor/reactor.h"
#include "remote/remote_log.h"
#include "supervisor/commits/committer.h"
#include "supervisor/engine_link.h"
#include "supervisor/requests/log_calls.h"

namespace dlog::supervisor {
namespace {

struct RunningNode {
    RunningNode() : reactor({.core_count = 2}) {
        char name[] = "/tmp/dlog-sql-test-XXXXXX";
        dir = ::mkdtemp(name);
        reactor.run_and_wait(CoreId(0), [this](port::Ports&) { return start(this); });
        REQUIRE(failure == "");
        access = {.connect =
                      [this](CoreId core, access::Caller caller) {
                          return node->inner_net(core, std::move(caller));
                      },
                  .address_of = kafka::inner_address,
                  .append = std::bind_front(&broker::Broker::append, node.get()),
                  .has_produce_quota = [](CoreId, const access::Caller&) { return false; }};
        for (node::Core* const core : node->cores()) {
            committers.push_back(std::make_unique<Committer>(*core, access, *names, observed));
        }
    }
    ~RunningNode() {
        reactor.run_and_wait(CoreId(0), [this](port::Ports&) { return stop(this); });
        reactor.stop();
        std::filesystem::remove_all(dir);
    }
    static port::Task<void> start(RunningNode* self) {
        std::vector<port::Ports> cores = {self->reactor.ports(CoreId(0)),
                                          self->reactor.ports(CoreId(1))};
        node::NodeConfig config;
        config.data_dir = self->dir;
        config.listeners = {{.listen = {"127.0.0.1", 0}, .advertised = {"127.0.0.1", 0}}};
        config.access.is_open_without_rules = true;
        config.transactions_topic_partitions = 2;
        self->node =
            std::make_unique<broker::Broker>(cores, std::move(config), daemon::add_feature_parts);
        self->names.emplace(self->node->cores().front()->shared);
        const auto started = co_await self->node->start();
        if (!started) self->failure = started.error();
    }
    static port::Task<void> stop(RunningNode* self) {
        co_await self->node->stop();
        const std::vector<node::Core*> cores = self->node->cores();
        for (node::Core* const core : cores) {
            co_await node::on(cores.front(), core, [self](node::Core& there) {
                return self->committers[there.id().value]->close();
            });
        }
        self->node.reset();
    }

    std::string dir;
    reactor::Reactor reactor;
    std::unique_ptr<broker::Broker> node;
    std::string failure;
    InternalAccess access;
    std::optional<TransactionNames> names;
    ObservedTimes observed{2};
    std::vector<std::unique_ptr<Committer>> committers;  ///< by core
};

/// The engine's remote interface to the log, connected to one core of the node by a stream.
class FarLog {
  public:
    explicit FarLog(RunningNode& node, std::uint32_t core = 0) : node_(node), core_(core) {
        const std::string path = node.dir + "/" + std::to_string(core) + ".sock";
        run([&](port::Ports& ports) { return listen(this, &ports, "unix:" + path); });
        sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
        REQUIRE(path.copy(address.sun_path, sizeof(address.sun_path) - 1) == path.size());
        const int socket = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        REQUIRE(::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) ==
                0);
        run([&](port::Ports& ports) { return accept(this, &ports); });
        far_.emplace(socket, shared_);
        log_.emplace(*far_, 1, remote::NodePages());
    }
    FarLog(const FarLog&) = delete;
    FarLog& operator=(const FarLog&) = delete;
    ~FarLog() {
        run([&](port::Ports&) { return close(this); });
    }

    contract::Log& operator*() { return *log_; }
    contract::Log* operator->() { return &*log_; }
    void set_interrupted(bool is_interrupted) {
        run([&](port::Ports& /*ports*/) -> port::Task<void> {
            calls_->set_interrupted(is_interrupted);
            co_return;
        });
    }

  private:
    void run(reactor::Reactor::Start start) {
        node_.reactor.run_and_wait(CoreId(core_), std::move(start));
    }
    static port::Task<void> listen(FarLog* self, port::Ports* ports, std::string host) {
        auto listener = co_await ports->net.listen({.host = std::move(host)});
        REQUIRE(listener.has_value());
        self->listener_ = *std::move(listener);
    }
    static port::Task<void> accept(FarLog* self, port::Ports* ports) {
        auto connection = co_await self->listener_->accept();
        REQUIRE(connection.has_value());
        self->near_.emplace(ports->spawn, *std::move(connection));
        self->calls_.emplace(
            *self->node_.node->cores()[self->core_], self->node_.access,
            Privileges(*self->node_.node->cores()[self->core_], {.principal = {.name = "ann"}}),
            *self->node_.committers[self->core_],
            LogCalls::Session{*self->near_, self->memory_, 1});
        ports->spawn.spawn(answer(self));
    }
    static port::Task<void> answer(FarLog* self) {
        const port::Gate::Hold hold = self->work_.enter();
        CHECK(co_await self->near_->run([self](FromEngine frame) {
            const auto* const free = std::get_if<ipc::FreeSlot>(&frame.message);
            return free != nullptr ? self->memory_.give_back(free->slot)
                                   : self->calls_->ask(std::move(frame));
        }));
    }
    static port::Task<void> close(FarLog* self) {
        co_await self->calls_->close();
        self->near_->close();
        while (self->work_.held() > 0) co_await self->work_.left().wait();
        self->calls_.reset();
        self->near_.reset();
        self->listener_.reset();
    }

    RunningNode& node_;
    const std::uint32_t core_;
    // The core's side.
    port::ListenerPtr listener_;
    std::optional<EngineLink> near_;
    std::optional<LogCalls> calls_;
    port::Gate work_;
    std::vector<std::uint8_t> shared_ = std::vector<std::uint8_t>(shm::kCoreBytes);
    RecordMemory memory_{shared_};
    // The engine's side.
    std::optional<remote::NodeLink> far_;
    std::optional<remote::RemoteLog> log_;
};

std::vector<std::string> values_in(contract::Log& log, const contract::TopicPtr& topic,
                                   const std::optional<contract::Snapshot>& snapshot = {}) {
    std::vector<std::string> values;
    const auto cuts = log.ranges_at(std::vector{topic}, snapshot);
    REQUIRE(cuts.has_value());
    for (std::int32_t p = 0; p < topic->partition_count; ++p) {
        const auto cursor =
            log.read({.topic = topic, .partition = p, .range = cuts->ranges.at(0).at(p)});
        for (;;) {
            const auto records = cursor->next();
            REQUIRE_MESSAGE(records.has_value(), records.error().message);
            if (*records == nullptr) break;
            for (const contract::Record& record : (*records)->all())
                values.emplace_back(record.value);
        }
    }
    std::ranges::sort(values);
    return values;
}

std::vector<contract::Field> some_fields() {
    return {{.name = "id", .type = "BIGINT", .is_required = true},
            {.name = "the name", .type = "VARCHAR", .default_value = "'ann'"}};
}

contract::TopicPtr make_topic(contract::Log& log, const std::string& name,
                              const std::string& partitions) {
    const auto made = log.create(
        {.name = name, .fields = some_fields(), .settings = {{"partitions", partitions}}});
    REQUIRE_MESSAGE(made.has_value(), made.error().message);
    const auto topic = log.find(name);
    REQUIRE(topic.has_value());
    REQUIRE(*topic != nullptr);
    return *topic;
}

TEST_CASE("what SQL writes is read back, from one batch and from a transaction") {
    RunningNode node;
    FarLog log(node);
    const contract::TopicPtr topic = make_topic(*log, "events", "3");
    CHECK(topic->partition_count == 3);
    CHECK(topic->fields == some_fields());
    CHECK(values_in(*log, topic).empty());

    // Rows without keys are written as one batch.
    {
        const auto writer = log->write();
        REQUIRE(writer->add({{.topic = topic, .value = "a"}, {.topic = topic, .value = "b"}}));
        REQUIRE(writer->commit());
    }
    CHECK(values_in(*log, topic) == std::vector<std::string>{"a", "b"});
    // Rows for several partitions are written in a transaction.
    {
        const auto writer = log->write();
        for (std::int32_t p = 0; p < 3; ++p) {
            REQUIRE(writer->add({{.topic = topic, .partition = p, .value = std::to_string(p)}}));
        }
        const auto done = writer->commit();
        REQUIRE_MESSAGE(done.has_value(), done.error().message);
    }
    // A session of another core reads the topic.
    CHECK(values_in(*FarLog(node, 1), topic) == std::vector<std::string>{"0", "1", "2", "a", "b"});
}

TEST_CASE("an interrupt ends what a statement waits for, and no later statement") {
    RunningNode node;
    FarLog log(node);
    const contract::TopicPtr topic = make_topic(*log, "events", "1");
    log.set_interrupted(true);
    const auto ended = log->ranges(std::vector{topic});
    REQUIRE_FALSE(ended.has_value());
    CHECK(ended.error().sqlstate == "57014");
    log.set_interrupted(false);
    CHECK(log->ranges(std::vector{topic}).has_value());
}

TEST_CASE("a commit to one partition tells where its records are, on any core") {
    RunningNode node;
    FarLog first(node, 0);
    FarLog second(node, 1);
    const auto settings = {std::pair("own", "CreateTime"), std::pair("given", "LogAppendTime")};
    for (const auto& [name, time] : settings) {
        REQUIRE(first->create(
            {.name = name, .settings = {{"partitions", "1"}, {"message.timestamp.type", time}}}));
        const contract::TopicPtr topic = *first->find(name);
        for (FarLog* const log : {&first, &second, &first}) {
            const auto writer = (*log)->write();
            REQUIRE(writer->add({{.topic = topic, .timestamp_ms = 1000, .value = "a"},
                                 {.topic = topic, .value = "b"}}));
            REQUIRE(writer->commit());
            REQUIRE(writer->appended().size() == 1);
            const contract::Appended& told = writer->appended().front();
            const contract::OffsetRange all = first->ranges(std::vector{topic})->at(0).at(0);
            CHECK(told.topic_id == topic->id);
            CHECK(told.first == all.end - 2);
            CHECK(told.epoch == all.epoch);
            const auto cursor =
                first->read({.topic = topic, .range = all.part(told.first, all.end)});
            const contract::RecordsPtr records = cursor->next().value();
            std::vector<std::int64_t> times;
            for (const auto& record : records->all()) times.push_back(record.timestamp_ms);
            CHECK(told.timestamps_ms == times);
        }
    }
}

TEST_CASE("a refused commit writes nothing, and the session's next one gets through") {
    RunningNode node;
    FarLog log(node);
    REQUIRE(log->create(
        {.name = "rows",
         .settings = {
             {"partitions", "1"}, {"cleanup.policy", "compact"}, {"max.message.bytes", "1000"}}}));
    const contract::TopicPtr topic = *log->find("rows");
    const auto change = [&](std::string value, std::int64_t expected) -> std::string {
        const auto writer = log->write();
        REQUIRE(writer->add({{.topic = topic, .key = "k", .value = value, .expected = expected}}));
        const auto done = writer->commit();
        if (!done) return done.error().sqlstate;
        return writer->appended().empty() ? "sent" : "appended";
    };
    CHECK(change("a", contract::kNoRecord) == "appended");
    CHECK(change("b", 0) == "appended");
    CHECK(change("stale", 0) == "40001");
    CHECK(change(std::string(2000, 'x'), 1) == "54000");
    CHECK(change("c", 1) == "appended");
    CHECK(values_in(*log, topic) == std::vector<std::string>{"a", "b", "c"});
}

TEST_CASE("a large write is seen as a whole or not at all") {
    RunningNode node;
    FarLog log(node);
    const contract::TopicPtr topic = make_topic(*log, "large", "1");
    const std::string value(10'000, 'x');
    const auto fill = [&](contract::Writer& writer) {
        for (int i = 0; i < 300; ++i) REQUIRE(writer.add({{.topic = topic, .value = value}}));
    };
    {
        const auto writer = log->write();
        fill(*writer);
        CHECK(values_in(*log, topic).empty());
    }
    CHECK(values_in(*log, topic).empty());
    const auto writer = log->write();
    fill(*writer);
    REQUIRE(writer->commit());
    CHECK(values_in(*log, topic).size() == 300);
}

TEST_CASE("commits behind an open transaction are read at once, and old snapshots repeat") {
    RunningNode node;
    FarLog log(node);
    const contract::TopicPtr topic = make_topic(*log, "events", "2");
    const std::string large(600'000, 'x');
    const auto open = log->write();
    // The third message gets its response only when the first two are in the log.
    for (int i = 0; i < 4; ++i)
        REQUIRE(open->add({{.topic = topic, .partition = 0, .value = large}}));
    const contract::Snapshot before = log->ranges_at({}, {}).value().snapshot;

    const auto writer = log->write();
    REQUIRE(writer->add({{.topic = topic, .partition = 0, .value = "a"},
                         {.topic = topic, .partition = 1, .value = "b"}}));
    REQUIRE(writer->commit());
    REQUIRE(writer->appended().size() == 2);
    const contract::SnapshotRanges during = log->ranges_at(std::vector{topic}, {}).value();
    const contract::OffsetRange& cut = during.ranges.at(0).at(0);
    REQUIRE(cut.excluded.size() == 1);
    CHECK(cut.stable_end() == 0);
    const auto cursor = log->read({.topic = topic, .partition = 0, .range = cut});
    const contract::RecordsPtr records = cursor->next().value();
    REQUIRE(records != nullptr);
    CHECK(records->all().front().offset == writer->appended().front().first);
    CHECK(records->all().front().producer != contract::kNoTransaction);

    REQUIRE(open->commit());
    CHECK(values_in(*log, topic, before).empty());
    CHECK(values_in(*log, topic, during.snapshot) == std::vector<std::string>{"a", "b"});
    CHECK(values_in(*log, topic).size() == 6);
}

TEST_CASE("a scan that must be complete fails if its records are deleted") {
    RunningNode node;
    FarLog log(node);
    const contract::TopicPtr topic = make_topic(*log, "events", "1");
    const auto writer = log->write();
    REQUIRE(writer->add({{.topic = topic, .value = "a"}, {.topic = topic, .value = "b"}}));
    REQUIRE(writer->commit());
    const contract::TopicCuts twice = log->ranges(std::vector{topic, topic}).value();
    REQUIRE(log->delete_before({.topic = topic, .ends = {1}}));
    contract::Scan scan{.topic = topic, .range = twice.at(1).at(0)};
    scan.must_be_complete = true;
    CHECK(log->read(scan)->next().error().sqlstate == "72000");
}

TEST_CASE("a write to a sequence raises the clocks of all cores") {
    RunningNode node;
    FarLog log(node);
    REQUIRE(log->create({.name = "ids", .fields = {}, .settings = {{"sequence", "START 1"}}}));
    const auto writer = log->write();
    REQUIRE(writer->add({{.topic = log->find("ids").value(), .key = "1", .value = "{}"}}));
    REQUIRE(writer->commit());
    for (node::Core* const core : node.node->cores()) {
        node.reactor.run_and_wait(core->id(), [&](port::Ports& /*ports*/) -> port::Task<void> {
            CHECK(core->shard.hybrid_clock().last() >= node.observed.latest());
            co_return;
        });
    }
}

TEST_CASE("an engine cannot raise a clock with a snapshot in the future") {
    RunningNode node;
    FarLog log(node);
    const contract::TopicPtr topic = make_topic(*log, "events", "1");
    constexpr std::int64_t kYear2200 = 7'258'118'400'000'000'000;
    const auto cuts = log->ranges_at(std::vector{topic}, contract::Snapshot{.time_ns = INT64_MAX});
    CHECK(cuts.value().snapshot.time_ns < kYear2200);
    CHECK(node.observed.latest().value < kYear2200);
}

TEST_CASE("times lead to offsets, and what is not there is told") {
    RunningNode node;
    FarLog log(node);
    const contract::TopicPtr topic = make_topic(*log, "Timed", "1");
    const auto writer = log->write();
    for (const std::int64_t time : {1000, 3000, 2000, 5000}) {
        REQUIRE(writer->add({{.topic = topic, .timestamp_ms = time, .value = "v"}}));
    }
    REQUIRE(writer->commit());
    CHECK(log->first_at(topic, 2500)->at(0) == 1);
    CHECK(log->first_at(topic, 4000)->at(0) == 3);
    CHECK(log->first_at(topic, 6000)->at(0) > 4);
    CHECK(*log->find("nothing") == nullptr);
    REQUIRE(*log->find("timed") != nullptr);
    CHECK((*log->find("timed"))->name == "Timed");
    REQUIRE(log->drop(topic));
    CHECK(*log->find("timed") == nullptr);
    CHECK(log->drop(topic).error().sqlstate == "42P01");
}

TEST_CASE("a topic that was deleted is not taken for a later one of its name") {
    RunningNode node;
    FarLog log(node);
    const auto write = [&](const contract::TopicPtr& topic, int count) {
        const auto writer = log->write();
        for (int i = 0; i < count; ++i) REQUIRE(writer->add({{.topic = topic, .value = "v"}}));
        REQUIRE(writer->commit());
    };
    const contract::TopicPtr topic = make_topic(*log, "reborn", "1");
    write(topic, 3);
    const contract::OffsetRange range = log->ranges(std::vector{topic})->at(0).at(0);
    REQUIRE(log->drop(topic));
    write(make_topic(*log, "reborn", "1"), 1);
    const auto records = log->read({.topic = topic, .partition = 0, .range = range})->next();
    REQUIRE(!records.has_value());
    CHECK(records.error().sqlstate == "42P01");
}

}  // namespace
}  // namespace dlog::supervisor
