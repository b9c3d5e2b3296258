// The process of the SQL engine as the node sees it, on the simulator: engines that die, hang, lie
// and ask for what is not theirs.
#include <doctest/doctest.h>

#include <cstdlib>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "broker/testing_node.h"
#include "channel/frame.h"
#include "channel/log_messages.h"
#include "page/layout.h"
#include "port/pipe.h"
#include "port/process.h"
#include "sim/run_task.h"
#include "sql/engine_service.h"

namespace dlog::sql {
namespace {

using port::Task;

using FromNode = channel::Frame<channel::ToEngine>;

/// Nothing at the end of the stream.
Task<std::optional<FromNode>> read_frame(port::Connection* stream) {
    std::uint8_t bytes[channel::kHeadBytes];
    const auto has_head = co_await port::read_exactly(*stream, bytes);
    if (!has_head || !*has_head) co_return std::nullopt;
    const auto head = channel::parse_head(bytes);
    Buffer message = Buffer::allocate(head->message_bytes);
    (void)co_await port::read_exactly(*stream, message.mutable_view());
    Buffer payload = Buffer::allocate(head->payload_bytes);
    if (!payload.empty()) (void)co_await port::read_exactly(*stream, payload.mutable_view());
    co_return channel::parse_frame<channel::ToEngine>(*head, std::move(message),
                                                      std::move(payload));
}

Task<void> write_bytes(port::Connection* stream, Buffer bytes) {
    std::vector<port::OutPart> parts;
    parts.emplace_back(std::move(bytes));
    (void)co_await stream->write(std::move(parts));
}

class HeapMemory final : public port::SharedMemory {
  public:
    explicit HeapMemory(std::size_t size)
        : size_(size), bytes_(static_cast<std::uint8_t*>(std::calloc(size, 1)), &std::free) {}
    MutableBytes bytes() override { return {bytes_.get(), size_}; }

  private:
    const std::size_t size_;
    const std::unique_ptr<std::uint8_t, decltype(&std::free)> bytes_;
};

/// The engine's ends of its streams, and the memory that it shares.
class Engine {
  public:
    Engine(port::ConnectionPtr sessions, port::ConnectionPtr questions)
        : sessions_(std::move(sessions)), questions_(std::move(questions)) {}

    /// Reads until such a message comes for a session, which is then the engine's. False once the
    /// node has closed the stream, or the engine was killed.
    template <class Message>
    Task<bool> await() {
        while (auto frame = co_await read_frame(sessions_.get())) {
            session = frame->address.session;
            if (const auto* const advance = std::get_if<channel::Advance>(&frame->message)) {
                loan = advance->note;
            }
            if (std::holds_alternative<Message>(frame->message)) co_return true;
        }
        co_return false;
    }
    Task<void> send(channel::ToNode message, std::string payload = {}) {
        const auto frame = channel::encode_frame({.session = session}, message, payload.size());
        co_await write_bytes(sessions_.get(), *frame);
        co_await write_bytes(sessions_.get(), Buffer::copy_of(as_bytes(payload)));
    }
    Task<void> answer(std::string text, wire::Next next = wire::Next::kInput) {
        channel::Piece piece;
        piece.next = static_cast<std::int8_t>(next);
        co_await send(piece, std::move(text));
    }
    Task<void> send_bytes(std::string bytes) {
        co_await write_bytes(sessions_.get(), Buffer::copy_of(as_bytes(bytes)));
    }
    /// Does not wait for the answer.
    Task<void> ask(channel::ToNode question) {
        const auto frame =
            channel::encode_frame({.session = session, .call = ++last_call_}, question, 0);
        co_await write_bytes(questions_.get(), *frame);
    }
    Task<std::optional<FromNode>> told() { co_return co_await read_frame(questions_.get()); }
    void die() {
        is_dead = true;
        sessions_->close();
        questions_->close();
    }

    /// Asks, and waits for the answer.
    Task<std::optional<FromNode>> call(channel::ToNode question) {
        co_await ask(std::move(question));
        co_return co_await told();
    }
    [[nodiscard]] page::Note& note() const {
        return page::notes_in(notes->bytes(), 0)[static_cast<std::size_t>(loan)];
    }
    [[nodiscard]] const page::Page& page() const { return page::page_in(memory->bytes(), 0); }

    /// Asks for the id of the topic "t", and returns the question for its ranges.
    Task<channel::FindRanges> find_topic() {
        channel::FindTopic question;
        question.name = "t";
        const auto found = co_await call(question);
        topic_id = std::get<channel::TopicList>(found.value().message).topics.at(0).id;
        channel::FindRanges ranges;
        ranges.topics = {"t"};
        ranges.ids = {topic_id};
        co_return ranges;
    }

    std::int64_t session = 0;
    std::int32_t loan = -1;
    bool is_dead = false;
    std::string topic_id;  ///< of "t"
    const std::shared_ptr<HeapMemory> memory = std::make_shared<HeapMemory>(page::kCoreBytes);
    const std::shared_ptr<HeapMemory> notes = std::make_shared<HeapMemory>(page::kCoreNotesBytes);

  private:
    const port::ConnectionPtr sessions_;
    const port::ConnectionPtr questions_;
    std::int64_t last_call_ = 0;
};
using Script = Task<void> (*)(Engine* engine);

/// Passes nothing on: the script plays the engine's side of the connection.
class ScriptedLender final : public port::Lender {
  public:
    bool lend(port::Connection& /*connection*/) override { return true; }
};

class ScriptedProcess final : public port::Process {
  public:
    explicit ScriptedProcess(std::shared_ptr<Engine> engine) : engine_(std::move(engine)) {}
    void kill() override { engine_->die(); }
    Task<std::string> ended(Duration /*patience*/) override { co_return "signal 9 (Killed)"; }

  private:
    const std::shared_ptr<Engine> engine_;
};

/// A node whose engine follows `script`, anew in each process. Without one it dies as it starts.
struct Node {
    explicit Node(Script first) : script(first), cluster(1, open_config(), 1) {
        service.emplace(
            cluster.program().node->cores(), access(),
            EngineRunner{.start = [this](const std::string&, std::size_t) { return start(); }});
    }
    ~Node() {
        run(service->stop());
        engine.reset();
        cluster.stop();
    }
    static node::NodeConfig open_config() {
        node::NodeConfig config;
        config.access.is_open_without_rules = true;
        return config;
    }
    InnerAccess access() {
        broker::Broker& node = *cluster.program().node;
        return {.connect =
                    [&node](CoreId core, access::Caller caller) {
                        return node.inner_net(core, std::move(caller));
                    },
                .own_address = node.inner_address(),
                .append = std::bind_front(&broker::Broker::append, &node)};
    }
    port::Ports& ports() { return cluster.host.ports(); }
    port::StartResult start() {
        ++starts;
        port::Pipe sessions = port::make_pipe(ports().disk, ports().spawn, "engine");
        port::Pipe questions = port::make_pipe(ports().disk, ports().spawn, "engine");
        engine = std::make_shared<Engine>(std::move(sessions.client), std::move(questions.client));
        ports().spawn.spawn(follow(script, engine));
        port::StartedProcess started{.process = std::make_unique<ScriptedProcess>(engine),
                                     .streams = {},
                                     .memory = engine->memory,
                                     .notes = engine->notes};
        started.lenders.push_back(std::make_unique<ScriptedLender>());
        started.streams.push_back(std::move(sessions.server));
        started.streams.push_back(std::move(questions.server));
        return started;
    }
    static Task<void> follow(Script script, std::shared_ptr<Engine> engine) {
        if (script == nullptr) co_return engine->die();
        co_await engine->send(channel::Started());
        co_await script(engine.get());
        // A process that has nothing to do any more waits for its end.
        while (co_await engine->await<channel::CloseSession>()) {
        }
        engine->die();
    }
    void run(Task<void> task, Duration most = seconds(60)) {
        REQUIRE(sim::run_task(cluster.world, ports(), std::move(task), most));
    }

    /// Null if no session opens; then `answer` is the error.
    std::unique_ptr<Session> open() {
        std::unique_ptr<Session> session;
        run(connect(this, &session));
        return session;
    }
    static Task<void> connect(Node* self, std::unique_ptr<Session>* session) {
        auto opened = co_await self->service->connect(
            self->ports().spawn, {.principal = {.name = "ann"}}, wire::PostgresClient());
        if (opened) {
            *session = *std::move(opened);
        } else {
            self->answer = opened.error().sqlstate;
        }
    }
    Task<void> advance(Session* session) {
        const wire::Answer said = co_await session->advance({});
        answer = as_text(said.bytes.view());
    }
    /// What a new client is told at first, or the error of the connection.
    std::string ask() {
        const std::unique_ptr<Session> session = open();
        if (session == nullptr) return answer;
        run(advance(session.get()));
        run(session->close());
        return answer;
    }

    /// Like `ask`, with a connection that is lent.
    std::string ask_lending() {
        const std::unique_ptr<Session> session = open();
        run(lend(session.get()), seconds(120));
        run(session->close());
        return answer;
    }
    Task<void> lend(Session* session) {
        const port::Pipe client = port::make_pipe(ports().disk, ports().spawn, "client");
        REQUIRE(session->lend(*client.server, Buffer::copy_of(as_bytes("query"))));
        const wire::Returned back = co_await session->take_back(ports().clock.now() + seconds(60));
        answer = as_text(back.unread.view());
        if (back.is_answering) co_await advance(session);
    }

    Script script;
    std::shared_ptr<Engine> engine;  ///< the latest
    std::string answer;
    int starts = 0;
    broker::testing::Cluster cluster;
    std::optional<EngineService> service;
};

bool has(const std::string& text, std::string_view part) {
    return text.find(part) != std::string::npos;
}

Task<void> greet(Engine* engine) {
    while (co_await engine->await<channel::Advance>()) co_await engine->answer("hello");
}

TEST_CASE("whoever an engine dies under is told so, and the next one finds another") {
    Node node([](Engine* engine) -> Task<void> {
        if (co_await engine->await<channel::Advance>()) engine->die();
    });
    CHECK(has(node.ask(), "57P02"));
    node.script = greet;
    CHECK(node.ask() == "hello");
    CHECK(node.ask() == "hello");
    // The second was to greet the first client.
    CHECK(node.starts == 3);
}

TEST_CASE("an engine that does not live is started less and less often") {
    Node node(nullptr);
    for (int i = 0; i < 10; ++i) CHECK(has(node.ask(), "57P03"));
    CHECK(node.starts <= 4);
    node.script = greet;
    node.cluster.world.run_for(seconds(31));
    CHECK(node.ask() == "hello");
}

TEST_CASE("an engine that sends nonsense is ended") {
    SUBCASE("no frame") {
        Node node([](Engine* engine) -> Task<void> {
            (void)co_await engine->await<channel::Advance>();
            co_await engine->send_bytes(std::string(100, 'x'));
        });
        CHECK(has(node.ask(), "57P02"));
    }
    SUBCASE("an answer that nobody has asked for") {
        Node node([](Engine* engine) -> Task<void> {
            (void)co_await engine->await<channel::Advance>();
            co_await engine->answer("hello");
            co_await engine->answer("and more");
        });
        const std::unique_ptr<Session> session = node.open();
        node.run(node.advance(session.get()));
        node.cluster.world.run_for(seconds(1));
        CHECK(session->has_ended());
        node.run(session->close());
    }
    SUBCASE("a session that there is not") {
        Node node([](Engine* engine) -> Task<void> {
            (void)co_await engine->await<channel::Advance>();
            engine->session += 5;
            co_await engine->ask(channel::ListTopics());
        });
        CHECK(has(node.ask(), "57P02"));
    }
    SUBCASE("a change in the name of no session") {
        Node node([](Engine* engine) -> Task<void> {
            (void)co_await engine->await<channel::Advance>();
            engine->session = channel::kKeeperSession;
            co_await engine->ask(channel::DropTopic());
        });
        CHECK(has(node.ask(), "57P02"));
    }
    SUBCASE("a connection that was not lent") {
        Node node([](Engine* engine) -> Task<void> {
            (void)co_await engine->await<channel::Advance>();
            co_await engine->send(channel::Returned());
        });
        CHECK(has(node.ask(), "57P02"));
    }
    SUBCASE("questions whose answers it does not read") {
        Node node([](Engine* engine) -> Task<void> {
            (void)co_await engine->await<channel::Advance>();
            // The error repeats the name.
            channel::FindOffsets question;
            question.topic = std::string(30'000, 'x');
            for (int i = 0; i < 20'000 && !engine->is_dead; ++i) co_await engine->ask(question);
        });
        CHECK(has(node.ask(), "57P02"));
    }
    SUBCASE("more questions than there can be threads") {
        Node node([](Engine* engine) -> Task<void> {
            (void)co_await engine->await<channel::Advance>();
            channel::CreateTopic slow;
            slow.name = "t";
            for (int i = 0; i < 3000; ++i) co_await engine->ask(slow);
        });
        CHECK(has(node.ask(), "the SQL engine has ended"));
    }
}

TEST_CASE("a statement that cannot be cancelled ends with its engine") {
    Node node([](Engine* engine) -> Task<void> {
        while (co_await engine->await<channel::Interrupt>()) {
            channel::Interrupted message;
            message.is_running = true;
            co_await engine->send(message);
        }
    });
    const std::unique_ptr<Session> session = node.open();
    node.ports().spawn.spawn(node.advance(session.get()));
    node.cluster.world.run_for(seconds(5));
    CHECK(node.answer.empty());
    session->interrupt(wire::Interrupt::kRequested);
    node.cluster.world.run_for(milliseconds(1500));
    CHECK(node.answer.empty());
    node.cluster.world.run_for(seconds(1));
    CHECK(has(node.answer, "57P02"));
    CHECK(has(node.answer, "a statement of User:ann could not be cancelled"));
    CHECK(session->has_ended());
    node.run(session->close());
}

TEST_CASE("an engine without sessions ends after five minutes") {
    Node node(greet);
    CHECK(node.ask() == "hello");
    node.cluster.world.run_for(seconds(200));
    CHECK(node.ask() == "hello");
    node.cluster.world.run_for(seconds(290));
    CHECK(node.ask() == "hello");
    CHECK(node.starts == 1);
    node.cluster.world.run_for(seconds(315));
    CHECK(node.ask() == "hello");
    CHECK(node.starts == 2);
}

/// A record for the topic "t".
channel::WriteRecords write_to(const Engine* engine, bool is_commit) {
    channel::WriteRecords message;
    message.writer = 1;
    message.is_commit = is_commit;
    message.topics.push_back({.name = "t", .id = engine->topic_id});
    auto& record = message.records.emplace_back();
    record.partition = 0;
    record.timestamp_ms = 1;
    record.value = protocol::Bytes(as_bytes("value"));
    record.expected = channel::kNoExpectation;
    return message;
}

/// Answers with the number of records that a reader of "t" sees.
Task<void> count_records(Engine* engine) {
    (void)co_await engine->await<channel::Advance>();
    const auto told = co_await engine->call(co_await engine->find_topic());
    const auto* const ranges = told ? std::get_if<channel::RangeList>(&told->message) : nullptr;
    if (ranges == nullptr) co_return;
    const auto& range = ranges->topics.at(0).partitions.at(0);
    co_await engine->answer(std::to_string(range.record_count), wire::Next::kEnd);
}

/// Waits for a statement, and makes the topic "t".
Task<void> begin_with_topic(Engine* engine) {
    (void)co_await engine->await<channel::Advance>();
    channel::CreateTopic topic;
    topic.name = "t";
    topic.settings.push_back({"partitions", "1"});
    (void)co_await engine->call(topic);
    (void)co_await engine->find_topic();
}

TEST_CASE("an engine that dies takes back what it has not committed") {
    Node node([](Engine* engine) -> Task<void> {
        co_await begin_with_topic(engine);
        (void)co_await engine->call(write_to(engine, false));
        engine->die();
    });
    // The topic stays.
    CHECK(has(node.ask(), "08007"));
    node.script = count_records;
    CHECK(node.ask() == "0");
}

TEST_CASE("after an engine's death during COMMIT nobody says that it failed") {
    Script script = nullptr;
    SUBCASE("while the log commits") {
        script = [](Engine* engine) -> Task<void> {
            co_await begin_with_topic(engine);
            co_await engine->ask(write_to(engine, true));
            engine->die();
        };
    }
    SUBCASE("before the client is told") {
        script = [](Engine* engine) -> Task<void> {
            co_await begin_with_topic(engine);
            (void)co_await engine->call(write_to(engine, true));
            engine->die();
        };
    }
    Node node(script);
    CHECK(has(node.ask(), "08007"));
    node.script = count_records;
    CHECK(node.ask() == "1");
}

TEST_CASE("a commit that a call leaves undecided is sent again, and written once") {
    Node node([](Engine* engine) -> Task<void> {
        co_await begin_with_topic(engine);
        do {
            const auto told = co_await engine->call(write_to(engine, true));
            std::string word = "failed";
            if (std::holds_alternative<channel::Appended>(told.value().message)) word = "appended";
            if (std::holds_alternative<channel::Done>(told.value().message)) word = "sent";
            co_await engine->answer(word);
        } while (co_await engine->await<channel::Advance>());
    });
    const std::unique_ptr<Session> session = node.open();
    const auto commit = [&] {
        node.run(node.advance(session.get()));
        return node.answer;
    };
    CHECK(commit() == "appended");
    node.cluster.host.disk().stall(node.ports().clock.now() + seconds(5));
    CHECK(commit() == "sent");
    CHECK(commit() == "appended");
    node::Core& core = *node.cluster.program().node->cores()[0];
    const TopicId topic = core.view->find(std::string_view("t"))->topic->id;
    CHECK(core.shard.find(topic, PartitionId(0))->high_watermark() == Offset(3));
    node.run(session->close());
}

TEST_CASE("a client whose connection was lent hears what its engine's note allows") {
    SUBCASE("a commit without an answer") {
        Node node([](Engine* engine) -> Task<void> {
            co_await begin_with_topic(engine);
            (void)co_await engine->call(write_to(engine, true));
            engine->die();
        });
        CHECK(has(node.ask_lending(), "08007"));
    }
    SUBCASE("a commit that was answered") {
        Node node([](Engine* engine) -> Task<void> {
            co_await begin_with_topic(engine);
            (void)co_await engine->call(write_to(engine, true));
            engine->note().end_write(true);
            engine->die();
        });
        CHECK(has(node.ask_lending(), "57P02"));
    }
    SUBCASE("nothing behind half a message") {
        Node node([](Engine* engine) -> Task<void> {
            (void)co_await engine->await<channel::Advance>();
            engine->note().begin_write();
            engine->die();
        });
        CHECK(node.ask_lending().empty());
    }
}

TEST_CASE("a connection comes back when it is recalled, with what the engine has read of it") {
    Node node([](Engine* engine) -> Task<void> {
        if (co_await engine->await<channel::Recall>()) {
            co_await engine->send(channel::Returned(), "half a mess");
        }
    });
    CHECK(node.ask_lending() == "half a mess");
}

TEST_CASE("the page has a partition's end before its writer is answered") {
    Node node([](Engine* engine) -> Task<void> {
        co_await begin_with_topic(engine);
        (void)co_await engine->call(co_await engine->find_topic());
        for (int i = 0; i < 3; ++i) (void)co_await engine->call(write_to(engine, true));
        co_await engine->answer("written");
    });
    const std::unique_ptr<Session> session = node.open();
    node.run(node.advance(session.get()));
    REQUIRE(node.answer == "written");
    const node::View& view = *node.cluster.program().node->cores()[0]->view;
    const TopicId topic = view.find(std::string_view("t"))->topic->id;
    const auto range = node.engine->page().read(topic, node.ports().clock.now());
    REQUIRE(range.has_value());
    CHECK(range->record_count == 3);
    node.run(session->close());
}

}  // namespace
}  // namespace dlog::sql
