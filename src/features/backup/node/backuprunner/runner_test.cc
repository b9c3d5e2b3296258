/// Tests the runner on complete nodes in the simulator. The test plays the backup processes.
#include "backup/node/backuprunner/runner.h"

#include <doctest/doctest.h>

#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "broker/testing_nodes.h"
#include "metadata/backupplan/plan.h"
#include "node/core.h"
#include "port/pipe.h"

namespace dlog::backuprunner {
namespace {

struct FakeRun {
    std::int32_t node = 0;
    std::string previous_id;
    port::ConnectionPtr stream;
    bool is_killed = false;
};

class FakeProcess final : public port::Process {
  public:
    explicit FakeProcess(FakeRun& run) : run_(run) {}
    void kill() override { run_.is_killed = true; }
    port::Task<std::string> ended(Duration /*patience*/) override { co_return "exit status 0"; }

  private:
    FakeRun& run_;
};

port::Task<void> write_report(port::Connection* stream, std::string text, bool exits) {
    std::vector<port::OutPart> parts;
    parts.emplace_back(Buffer::copy_of(as_bytes(text)));
    (void)co_await stream->write(std::move(parts));
    if (exits) stream->close();
}

/// The runs must outlive the simulation, whose coroutines refer to them.
struct FakeRuns {
    std::deque<FakeRun> runs;
};

struct Site : FakeRuns, broker::testing::Nodes {
    explicit Site(std::int32_t count) : Nodes(count) {
        for (auto& [id, config] : configs) {
            world.crash(host(id));
            config.backups = std::make_shared<const backupplan::Settings>(
                backupplan::Settings{.url = "saved",
                                     .schedule = *backupplan::Schedule::parse("5s"),
                                     .timeout = seconds(20),
                                     .overdue_after = seconds(10),
                                     .configured_at = client.ports().clock.wall_now()});
            world.restart(host(id));
        }
        wait_for_all();
        for (std::int32_t id = 1; id <= count; ++id) {
            start(core(id), [this, id](const std::string& previous_id) {
                const port::Ports& ports = core(id).ports;
                port::Pipe pipe = port::make_pipe(ports.disk, ports.spawn, "backup");
                runs.push_back({id, previous_id, std::move(pipe.server)});
                port::StartedProcess started{.process = std::make_unique<FakeProcess>(runs.back())};
                started.streams.push_back(std::move(pipe.client));
                return started;
            });
        }
    }

    node::Core& core(std::int32_t id) { return *program(id).node->cores().front(); }
    FakeRun& await_run(std::size_t number) {
        const bool has_started = world.run_until([&] { return runs.size() > number; }, seconds(30));
        REQUIRE_MESSAGE(has_started, world.last_lines(20));
        return runs[number];
    }
    void report(FakeRun& run, std::string text, bool exits) {
        // `await_run` may return before the node has begun to read.
        world.run_for(milliseconds(10));
        core(run.node).ports.spawn.spawn(write_report(run.stream.get(), std::move(text), exits));
        world.run_for(milliseconds(200));
    }
    backupplan::History history(std::int32_t id) {
        return backupplan::read_history(core(id).view->state());
    }
    bool is_overdue(std::int32_t id) {
        return metrics_text(core(id)).contains("\ndlog_backup_overdue 1\n");
    }
};

TEST_CASE("one node runs the backups, and another continues when it dies") {
    Site site(3);
    site.report(site.await_run(0), "backup a\ncomplete\n", true);
    const FakeRun& second = site.await_run(1);
    CHECK(second.previous_id == "a");
    site.world.run_for(seconds(16));
    CHECK(site.runs.size() == 2);
    for (const std::int32_t id : {1, 2, 3}) CHECK(site.is_overdue(id));

    site.world.crash(site.host(second.node));
    FakeRun& third = site.await_run(2);
    CHECK(third.node != second.node);
    site.report(third, "backup c\ncomplete\n", true);
    const std::int32_t other = 6 - second.node - third.node;
    CHECK_FALSE(site.is_overdue(other));
    CHECK(site.history(other).success_id == "c");
    CHECK(site.history(other).failure_count == 1);
}

TEST_CASE("a process without progress is killed, and an incomplete backup is no success") {
    Site site(1);
    FakeRun& first = site.await_run(0);
    for (int i = 0; i < 2; ++i) {
        site.world.run_for(seconds(15));
        site.report(first, "progress\n", false);
    }
    CHECK_FALSE(first.is_killed);
    CHECK(site.host(1).log().has("a scheduled backup is overdue"));
    FakeRun& second = site.await_run(1);
    CHECK(first.is_killed);
    CHECK(site.history(1).attempts.at(1).error.contains("backup.timeout.ms"));
    site.report(second, "backup b\nerror t is not saved\n", true);
    site.report(site.await_run(2), "", true);
    CHECK(site.history(1).failure_count == 3);
    CHECK(site.is_overdue(1));

    const FakeRun& last = site.await_run(3);
    site.program(1).stop_soon();
    CHECK(site.world.run_until([&] { return site.program(1).has_stopped; }, seconds(15)));
    CHECK(last.is_killed);
}

}  // namespace
}  // namespace dlog::backuprunner
