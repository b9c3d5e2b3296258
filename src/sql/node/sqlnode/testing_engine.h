/// Test fixture: a node on the simulator with scripted SQL engines.
#pragma once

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
#include "kafka/client_throttle.h"
#include "kafka/internal_fetch.h"
#include "kafka/internal_net.h"
#include "port/pipe.h"
#include "port/process.h"
#include "sim/run_task.h"
#include "supervisor/engine_service.h"
#include "wire/ipc/frame.h"
#include "wire/ipc/log_messages.h"
#include "wire/ipc/shm/layout.h"

namespace dlog::supervisor::testing {

using port::Task;

using FromNode = ipc::Frame<ipc::ToEngine>;

/// Reads the next frame. Returns nothing at the end of the stream.
inline Task<std::optional<FromNode>> read_frame(port::Connection* stream) {
    std::uint8_t bytes[ipc::kHeadBytes];
    const auto has_head = co_await port::read_exactly(*stream, bytes);
    if (!has_head || !*has_head) co_return std::nullopt;
    const auto head = ipc::parse_head(bytes);
    Buffer message = Buffer::allocate(head->message_bytes);
    (void)co_await port::read_exactly(*stream, message.mutable_view());
    Buffer payload = Buffer::allocate(head->payload_bytes);
    if (!payload.empty()) (void)co_await port::read_exactly(*stream, payload.mutable_view());
    co_return ipc::parse_frame<ipc::ToEngine>(*head, std::move(message), std::move(payload));
}

inline Task<void> write_bytes(port::Connection* stream, Buffer bytes) {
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

/// The engine's ends of its streams, and its shared memory.
class Engine {
  public:
    Engine(port::ConnectionPtr sessions, port::ConnectionPtr questions)
        : sessions_(std::move(sessions)), questions_(std::move(questions)) {}

    /// Reads until a `Message` arrives, and makes its session the engine's current one. Returns
    /// false once the node has closed the stream or the engine was killed.
    template <class Message>
    Task<bool> await() {
        while (auto frame = co_await read_frame(sessions_.get())) {
            session = frame->address.session;
            if (const auto* const advance = std::get_if<ipc::Advance>(&frame->message)) {
                loan = advance->note;
            }
            if (std::holds_alternative<Message>(frame->message)) co_return true;
        }
        co_return false;
    }
    Task<void> send(ipc::ToNode message, std::string payload = {}) {
        const auto frame = ipc::encode_frame({.session = session}, message, payload.size());
        co_await write_bytes(sessions_.get(), *frame);
        co_await write_bytes(sessions_.get(), Buffer::copy_of(as_bytes(payload)));
    }
    Task<void> answer(std::string text, wire::Next next = wire::Next::kInput) {
        ipc::Piece piece;
        piece.next = static_cast<std::int8_t>(next);
        co_await send(piece, std::move(text));
    }
    Task<void> send_bytes(std::string bytes) {
        co_await write_bytes(sessions_.get(), Buffer::copy_of(as_bytes(bytes)));
    }
    /// Sends a request without waiting for the response.
    Task<void> ask(ipc::ToNode question) {
        const auto frame =
            ipc::encode_frame({.session = session, .call = ++last_call_}, question, 0);
        co_await write_bytes(questions_.get(), *frame);
    }
    Task<std::optional<FromNode>> told() { co_return co_await read_frame(questions_.get()); }
    void die() {
        is_dead = true;
        sessions_->close();
        questions_->close();
    }

    /// Sends a request and waits for the response.
    Task<std::optional<FromNode>> call(ipc::ToNode question) {
        co_await ask(std::move(question));
        co_return co_await told();
    }
    [[nodiscard]] shm::Note& note() const {
        return shm::notes_in(notes->bytes(), 0)[static_cast<std::size_t>(loan)];
    }
    [[nodiscard]] const shm::Page& page() const { return shm::page_in(memory->bytes(), 0); }

    /// Looks up the id of the topic "t", and returns a request for its ranges.
    Task<ipc::FindRanges> find_topic() {
        ipc::FindTopic question;
        question.name = "t";
        const auto found = co_await call(question);
        topic_id = std::get<ipc::TopicList>(found.value().message).topics.at(0).id;
        ipc::FindRanges ranges;
        ranges.topics = {"t"};
        ranges.ids = {topic_id};
        co_return ranges;
    }

    std::int64_t session = 0;
    std::int32_t loan = -1;
    bool is_dead = false;
    std::string topic_id;  ///< of "t"
    const std::shared_ptr<HeapMemory> memory = std::make_shared<HeapMemory>(shm::kCoreBytes);
    const std::shared_ptr<HeapMemory> notes = std::make_shared<HeapMemory>(shm::kCoreNotesBytes);

  private:
    const port::ConnectionPtr sessions_;
    const port::ConnectionPtr questions_;
    std::int64_t last_call_ = 0;
};
using Script = Task<void> (*)(Engine* engine);

/// A socket handoff that transfers nothing: the script acts as the engine's side of the connection.
class ScriptedLender final : public port::SocketHandoff {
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

/// A node whose engine runs `script` from the start in each process. Without a script, the engine
/// exits at startup.
struct Node {
    explicit Node(Script first, EngineRunner runner = {}, node::NodeConfig config = open_config())
        : script(first), cluster(1, std::move(config), 1) {
        runner.start = [this](const std::string& wanted, const supervisor::EngineShare&) {
            privileges = wanted;
            return start();
        };
        service.emplace(cluster.program().node->cores(), access(), std::move(runner));
    }
    ~Node() {
        service->interrupt();
        cluster.stop();
        run(service->stop());
        engine.reset();
    }
    static node::NodeConfig open_config() {
        node::NodeConfig config;
        config.access.is_open_without_rules = true;
        return config;
    }
    InternalAccess access() {
        broker::Broker& node = *cluster.program().node;
        return {.connect =
                    [&node](CoreId core, access::Caller caller) {
                        return node.inner_net(core, std::move(caller));
                    },
                .address_of = kafka::inner_address,
                .append = std::bind_front(&broker::Broker::append, &node),
                .has_produce_quota =
                    [&node](CoreId core, const access::Caller& caller) {
                        return kafka::has_produce_quota(*node.cores().at(core.value), caller,
                                                        kClientId);
                    },
                .charge =
                    [&node](CoreId core, const access::Caller& caller, std::size_t bytes) {
                        return kafka::charge_inner_fetch(*node.cores().at(core.value), caller,
                                                         kClientId, bytes);
                    }};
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
        co_await engine->send(ipc::Started());
        co_await script(engine.get());
        // An idle process waits until it is terminated.
        while (co_await engine->await<ipc::CloseSession>()) {
        }
        engine->die();
    }
    void run(Task<void> task, Duration most = seconds(60)) {
        REQUIRE(sim::run_task(cluster.world, ports(), std::move(task), most));
    }

    /// The process number of each session.
    static constexpr std::int32_t kProcess = 1;

    /// Returns null if no session opens; the error is then in `answer`.
    std::unique_ptr<Session> open() {
        wire::PostgresClient client;
        client.cancel_key.process = kProcess;
        return open(std::move(client));
    }
    std::unique_ptr<Session> open(wire::SessionKind kind) {
        std::unique_ptr<Session> session;
        run(connect(this, std::move(kind), &session));
        return session;
    }
    static Task<void> connect(Node* self, wire::SessionKind kind,
                              std::unique_ptr<Session>* session) {
        auto opened = co_await self->service->connect(
            self->ports().spawn, {.principal = {.name = "ann"}}, std::move(kind));
        if (opened) {
            *session = *std::move(opened);
        } else {
            self->answer = opened.error().sqlstate;
        }
    }
    Task<void> advance(Session* session) {
        const wire::Response said = co_await session->advance({});
        answer = as_text(said.bytes.view());
    }
    /// Connects a client. Returns the first response, or the connection error.
    std::string ask() {
        const std::unique_ptr<Session> session = open();
        if (session == nullptr) return answer;
        run(advance(session.get()));
        run(session->close());
        return answer;
    }

    /// Like `ask`, but with a socket handoff.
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
    std::string privileges;          ///< of the latest engine
    std::string answer;
    int starts = 0;
    broker::testing::Cluster cluster;
    std::optional<EngineService> service;
};

inline bool has(const std::string& text, std::string_view part) {
    return text.find(part) != std::string::npos;
}

inline Task<void> greet(Engine* engine) {
    while (co_await engine->await<ipc::Advance>()) co_await engine->answer("hello");
}

}  // namespace dlog::supervisor::testing
