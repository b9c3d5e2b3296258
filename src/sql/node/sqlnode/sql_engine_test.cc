// Tests the node's supervision of SQL engine processes on the simulator: engines that crash, hang,
// send invalid data or request data without privileges.
#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <variant>

#include "contract/locking/mode.h"
#include "contract/locks.h"
#include "sqlnode/testing_engine.h"

namespace dlog::supervisor::testing {
namespace {

TEST_CASE("whoever an engine dies under is told so, and the next one finds another") {
    Node node([](Engine* engine) -> Task<void> {
        if (co_await engine->await<ipc::Advance>()) engine->die();
    });
    CHECK(has(node.ask(), "57P02"));
    node.script = greet;
    CHECK(node.ask() == "hello");
    CHECK(node.ask() == "hello");
    // The second engine was started for the first client.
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
            (void)co_await engine->await<ipc::Advance>();
            co_await engine->send_bytes(std::string(100, 'x'));
        });
        CHECK(has(node.ask(), "57P02"));
    }
    SUBCASE("an answer that nobody has asked for") {
        Node node([](Engine* engine) -> Task<void> {
            (void)co_await engine->await<ipc::Advance>();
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
            (void)co_await engine->await<ipc::Advance>();
            engine->session += 5;
            co_await engine->ask(ipc::ListTopics());
        });
        CHECK(has(node.ask(), "57P02"));
    }
    SUBCASE("a change in the name of no session") {
        Node node([](Engine* engine) -> Task<void> {
            (void)co_await engine->await<ipc::Advance>();
            engine->session = ipc::kMaintenanceSession;
            co_await engine->ask(ipc::DropTopic());
        });
        CHECK(has(node.ask(), "57P02"));
    }
    SUBCASE("a connection that was not lent") {
        Node node([](Engine* engine) -> Task<void> {
            (void)co_await engine->await<ipc::Advance>();
            co_await engine->send(ipc::Returned());
        });
        CHECK(has(node.ask(), "57P02"));
    }
    SUBCASE("questions whose answers it does not read") {
        Node node([](Engine* engine) -> Task<void> {
            (void)co_await engine->await<ipc::Advance>();
            // The error repeats the name.
            ipc::FindOffsets question;
            question.topic = std::string(30'000, 'x');
            for (int i = 0; i < 20'000 && !engine->is_dead; ++i) co_await engine->ask(question);
        });
        CHECK(has(node.ask(), "57P02"));
    }
    SUBCASE("more questions than there can be threads") {
        Node node([](Engine* engine) -> Task<void> {
            (void)co_await engine->await<ipc::Advance>();
            ipc::CreateTopic slow;
            slow.name = "t";
            for (int i = 0; i < 3000; ++i) co_await engine->ask(slow);
        });
        CHECK(has(node.ask(), "the SQL engine exited"));
    }
}

TEST_CASE("a statement that cannot be cancelled ends with its engine") {
    Node node([](Engine* engine) -> Task<void> {
        while (co_await engine->await<ipc::Interrupt>()) {
            ipc::Interrupted message;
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

TEST_CASE("statements that ignore their timeouts end no other session") {
    Node node([](Engine* engine) -> Task<void> {
        while (co_await engine->await<ipc::Interrupt>()) {
        }
    });
    const std::unique_ptr<Session> other = node.open();
    std::vector<std::unique_ptr<Session>> stuck;
    bool is_postgres = false;
    SUBCASE("statement_timeout") {
        is_postgres = true;
        for (int i = 0; i < 40; ++i) stuck.push_back(node.open());
        for (const auto& session : stuck) node.ports().spawn.spawn(node.advance(session.get()));
        node.cluster.world.run_for(seconds(1));
        for (const auto& session : stuck) session->interrupt(wire::Interrupt::kTimedOut);
    }
    SUBCASE("the time limit of an API request") {
        stuck.push_back(node.open(wire::ApiRequest{.time_limit = seconds(1)}));
        node.ports().spawn.spawn(node.advance(stuck.back().get()));
    }
    node.cluster.world.run_for(seconds(60));
    // A client without a response gives up.
    stuck.front()->interrupt(wire::Interrupt::kUnwanted);
    node.cluster.world.run_for(seconds(60));
    CHECK_FALSE(other->has_ended());
    CHECK(node.cluster.host.log().has("a statement ignores its timeout"));
    node.run(other->close());
    node.cluster.world.run_for(seconds(1));
    CHECK(node.engine->is_dead);
    if (is_postgres) CHECK(has(node.answer, "a statement of User:ann could not be cancelled"));
    for (const auto& session : stuck) node.run(session->close());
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
ipc::WriteRecords write_to(const Engine* engine, bool is_commit) {
    ipc::WriteRecords message;
    message.writer = 1;
    message.is_commit = is_commit;
    message.topics.push_back({.name = "t", .id = engine->topic_id});
    auto& record = message.records.emplace_back();
    record.partition = 0;
    record.timestamp_ms = 1;
    record.value = protocol::Bytes(as_bytes("value"));
    record.expected = ipc::kNoExpectation;
    return message;
}

/// Responds with the number of records that a reader of "t" sees.
Task<void> count_records(Engine* engine) {
    (void)co_await engine->await<ipc::Advance>();
    const auto told = co_await engine->call(co_await engine->find_topic());
    const auto* const ranges = told ? std::get_if<ipc::RangeList>(&told->message) : nullptr;
    if (ranges == nullptr) co_return;
    const auto& range = ranges->topics.at(0).partitions.at(0);
    co_await engine->answer(std::to_string(range.record_count), wire::Next::kEnd);
}

/// Waits for a statement, and creates the topic "t".
Task<void> begin_with_topic(Engine* engine, std::string partitions = "1") {
    (void)co_await engine->await<ipc::Advance>();
    ipc::CreateTopic topic;
    topic.name = "t";
    topic.settings.push_back({"partitions", std::move(partitions)});
    topic.settings.push_back({"retention.ms", "-1"});  // The timestamps are from 1970.
    (void)co_await engine->call(topic);
    (void)co_await engine->find_topic();
}

TEST_CASE("an engine that dies takes back what it has not committed") {
    Node node([](Engine* engine) -> Task<void> {
        co_await begin_with_topic(engine);
        (void)co_await engine->call(write_to(engine, false));
        engine->die();
    });
    // The topic still exists.
    CHECK(has(node.ask(), "08007"));
    node.script = count_records;
    CHECK(node.ask() == "0");
}

/// Sends a lock request for the key "k" of "t", and returns "granted", "busy" or the SQLSTATE.
Task<std::string> lock_key(Engine* engine, std::int64_t transaction,
                           void (*change)(ipc::AcquireLocks&) = nullptr) {
    ipc::AcquireLocks request;
    request.transaction = transaction;
    request.topic = "t";
    request.topic_id = engine->topic_id;
    request.mode = static_cast<std::int8_t>(locking::Mode::kExclusive);
    request.grants_max = 1;
    request.keys.push_back({as_bytes("k")});
    if (change != nullptr) change(request);
    const auto response = co_await engine->call(request);
    if (const auto* const failed = std::get_if<ipc::Failed>(&response.value().message))
        co_return failed->sqlstate;
    const auto& grants = std::get<ipc::LockGrants>(response->message);
    co_return grants.must_wait ? "busy" : "granted";
}

TEST_CASE("the node validates lock requests, and releases a dead engine's locks") {
    Node node([](Engine* engine) -> Task<void> {
        co_await begin_with_topic(engine);
        CHECK(co_await lock_key(engine, 1) == "granted");
        CHECK(co_await lock_key(engine, 2) == "busy");
        CHECK(co_await lock_key(engine, 2, [](auto& one) { one.mode = 5; }) == "XX000");
        CHECK(co_await lock_key(engine, 2, [](auto& one) { one.keys.resize(2000); }) == "XX000");
        CHECK(co_await lock_key(engine, 2, [](auto& one) { one.topic_id = "old"; }) == "40001");
        static const std::string kLarge((1 << 20) + 1, 'k');
        CHECK(co_await lock_key(engine, 2, [](auto& one) { one.keys[0] = {as_bytes(kLarge)}; }) ==
              "54000");
        for (int number = 3; number <= 16; ++number) (void)co_await lock_key(engine, number);
        CHECK(co_await lock_key(engine, 17) == "XX000");
        engine->die();
    });
    (void)node.ask();
    node.script = [](Engine* engine) -> Task<void> {
        (void)co_await engine->await<ipc::Advance>();
        (void)co_await engine->find_topic();
        co_await engine->answer(co_await lock_key(engine, 1), wire::Next::kEnd);
    };
    CHECK(node.ask() == "granted");
}

TEST_CASE("a session that is terminated during a statement loses its locks before it is closed") {
    Node node([](Engine* engine) -> Task<void> {
        co_await begin_with_topic(engine);
        CHECK(co_await lock_key(engine, 1) == "granted");
        ipc::SignalSession terminate;
        terminate.process = Node::kProcess;
        terminate.is_termination = true;
        (void)co_await engine->call(terminate);
        co_await engine->answer("interrupted");
        (void)co_await engine->await<ipc::Advance>();
        co_await engine->answer(co_await lock_key(engine, 1));
    });
    const std::unique_ptr<Session> session = node.open();
    node.run(node.advance(session.get()));
    CHECK(session->has_ended());
    CHECK(node.ask() == "granted");
    node.run(session->close());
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
            const auto* const appended = std::get_if<ipc::Appended>(&told.value().message);
            co_await engine->answer(
                appended == nullptr ? "failed" : std::to_string(appended->runs.at(0).first));
        } while (co_await engine->await<ipc::Advance>());
    });
    const std::unique_ptr<Session> session = node.open();
    const auto commit = [&] {
        node.run(node.advance(session.get()));
        return node.answer;
    };
    CHECK(commit() == "0");
    node.cluster.host.disk().stall(node.ports().clock.now() + seconds(5));
    CHECK(commit() == "1");
    CHECK(commit() == "2");
    node::Core& core = *node.cluster.program().node->cores()[0];
    const TopicId topic = core.view->find(std::string_view("t"))->topic->id;
    CHECK(core.shard.find(topic, PartitionId(0))->high_watermark() == Offset(3));
    node.run(session->close());
}

/// Each statement commits a record to both partitions of "t", and returns "done" or the SQLSTATE.
Task<void> commit_to_both(Engine* engine) {
    co_await begin_with_topic(engine, "2");
    ipc::WriteRecords message = write_to(engine, true);
    message.records.push_back(message.records.front());
    message.records.back().partition = 1;
    do {
        ++message.writer;
        const auto told = co_await engine->call(message);
        const auto* const failed = std::get_if<ipc::Failed>(&told.value().message);
        co_await engine->answer(failed == nullptr ? "done" : failed->sqlstate);
    } while (co_await engine->await<ipc::Advance>());
}

TEST_CASE("a commit over partitions that is called failed never takes effect") {
    int unknown = 0;
    // Stall the disk at ever later points of the commit, for longer than any request timeout.
    for (Duration delay{0};; delay = delay + microseconds(250)) {
        CAPTURE(delay.ns);
        Node node(commit_to_both);
        const std::unique_ptr<Session> session = node.open();
        node.run(node.advance(session.get()));
        REQUIRE(node.answer == "done");
        node.cluster.world.run_for(seconds(1));
        node.answer.clear();
        node.ports().spawn.spawn(node.advance(session.get()));
        node.cluster.world.run_for(delay);
        const bool was_in_time = !node.answer.empty();
        node.cluster.host.disk().stall(node.ports().clock.now() + seconds(200));
        node.cluster.world.run_for(seconds(300));
        const std::string answer = node.answer;
        REQUIRE_FALSE(answer.empty());
        node.run(session->close());
        node.engine->die();
        node.cluster.world.run_for(seconds(1));
        node.script = count_records;
        const std::string count = node.ask();
        if (answer != "08007") CHECK_MESSAGE(count == (answer == "done" ? "2" : "1"), answer);
        unknown += answer == "08007" && count == "2" ? 1 : 0;
        if (was_in_time) break;
    }
    CHECK(unknown > 0);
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
            (void)co_await engine->await<ipc::Advance>();
            engine->note().begin_write();
            engine->die();
        });
        CHECK(node.ask_lending().empty());
    }
}

TEST_CASE("a connection comes back when it is recalled, with what the engine has read of it") {
    Node node([](Engine* engine) -> Task<void> {
        if (co_await engine->await<ipc::Recall>()) {
            co_await engine->send(ipc::Returned(), "half a mess");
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
    const node::MetadataSnapshot& view = *node.cluster.program().node->cores()[0]->view;
    const TopicId topic = view.find(std::string_view("t"))->topic->id;
    const auto range = node.engine->page().read(topic, 0, node.ports().clock.now());
    REQUIRE(range.has_value());
    CHECK(range->record_count == 3);
    node.run(session->close());
}

}  // namespace
}  // namespace dlog::supervisor::testing
