/// Sends the requests of a compromised engine. tests/sql/external has those of a real one.
#include "supervisor/gateway/session.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "broker/testing_node.h"
#include "metadata/copy_origin.h"
#include "sim/run_task.h"

namespace dlog::gateway {
namespace {

port::Task<void> run_inline(std::function<void()> work) {
    co_return work();
}

/// A user who may read only the table `t`, which selects `*.csv` of a real directory.
struct Reader {
    Reader() : cluster(1, open_config(), 1) {
        std::ofstream(dir + "a.csv") << "public";
        std::ofstream(dir + "b.txt") << "secret";
        const std::string definition = schema::external_text({.url = url, .format = "csv"});
        cluster.run([&](broker::testing::Wire& wire) {
            return create_topic(wire, "t", 1, {{"external.definition", definition}});
        });
        node::Core& core = *cluster.program().node->cores().front();
        table_id = metadata::topic_id_hex(core.view->state().topic("t")->id);
        gateway.emplace(core, settings, nullptr);
        session.emplace(*gateway, usage,
                        SessionContext{.user = {{}, [this](auto, auto) { return may_read; }},
                                       .is_interrupted = [] { return false; }});
    }
    ~Reader() { std::filesystem::remove_all(dir); }

    static node::NodeConfig open_config() {
        node::NodeConfig config;
        config.access.is_open_without_rules = true;
        return config;
    }
    static std::string make_dir() {
        std::string path = std::filesystem::temp_directory_path() / "dlog-gateway-XXXXXX";
        REQUIRE(::mkdtemp(path.data()) != nullptr);
        return path + '/';
    }
    static port::Task<void> keep(Session::ResponseTask task, contract::Result<Response>* result) {
        *result = co_await std::move(task);
    }
    contract::Result<Response> send(auto request) {
        contract::Result<Response> result;
        REQUIRE(sim::run_task(cluster.world, cluster.host.ports(),
                              keep(session->serve(request), &result), seconds(60)));
        return result;
    }
    /// Returns the bytes, or the SQLSTATE.
    std::string read(const ipc::ReadObject& request) {
        const auto response = send(request);
        return response ? std::string(as_text(response->payload.at(0).view()))
                        : response.error().sqlstate;
    }
    /// Returns a valid request for the only object that `from` selects.
    ipc::ReadObject request_for(const std::string& from, const std::string& table) {
        const Response listed = send(ipc::ListObjects{.table_id = table, .url = from}).value();
        const auto& objects = std::get<ipc::ObjectList>(listed.message).objects;
        REQUIRE(objects.size() == 1);
        return {table, from, objects[0].key, objects[0].size, objects[0].version, 0, 6};
    }

    const std::string dir = make_dir();
    const std::string url = "file://" + dir + "*.csv";
    const Settings settings{.directories = {dir}, .run_blocking = run_inline};
    const std::shared_ptr<EngineUsage> usage = std::make_shared<EngineUsage>();
    broker::testing::Cluster cluster;
    std::string table_id;
    bool may_read = true;
    std::optional<CoreGateway> gateway;
    std::optional<Session> session;
};

TEST_CASE_FIXTURE(Reader, "a table's reader gets only the objects that its glob selects") {
    const ipc::ReadObject valid = request_for(url, table_id);
    CHECK(read(valid) == "public");
    ipc::ReadObject other = request_for("file://" + dir + "b.txt", "");
    other.table_id = table_id;
    CHECK(read(other) == "40001");
    other.url = url;
    CHECK(read(other) == "XX000");
    for (const std::int64_t position : {std::int64_t{-1}, std::int64_t{1}, INT64_MAX}) {
        other = valid;
        other.position = position;
        CHECK(read(other) == "XX000");
    }
    may_read = false;
    CHECK(read(valid) == "42501");
}

TEST_CASE_FIXTURE(Reader, "a file that is replaced, rewritten or deleted cannot be read further") {
    ipc::ReadObject request = request_for(url, table_id);
    const auto modified = std::filesystem::last_write_time(dir + "a.csv");
    std::filesystem::last_write_time(dir + "b.txt", modified);
    std::filesystem::rename(dir + "b.txt", dir + "a.csv");
    CHECK(read(request) == "55000");
    request = request_for(url, table_id);
    std::filesystem::last_write_time(dir + "a.csv", modified + std::chrono::seconds(2));
    CHECK(read(request) == "55000");
    request = request_for(url, table_id);
    std::filesystem::remove(dir + "a.csv");
    CHECK(read(request) == "55000");
}

TEST_CASE_FIXTURE(Reader, "uploads stay beneath their URL, are limited, and end with the session") {
    const std::string target = "file://" + dir + "out/";
    for (const char* name : {"../a.csv", "/a.csv", "a/", ""})
        CHECK(send(ipc::CreateObject{0, target, name}).error().sqlstate == "22023");
    std::int64_t count = 0;
    while (count < 1000 && send(ipc::CreateObject{count, target, "a.csv"})) ++count;
    CHECK(count == 256);
    CHECK_FALSE(send(ipc::WriteObject{count, as_bytes("x"), true}));
    CHECK(send(ipc::WriteObject{0, as_bytes("x"), false}));
    CHECK(usage->buffered_bytes == 4096);
    session->abort_uploads();
    cluster.world.run_for(seconds(1));
    CHECK(std::filesystem::is_empty(dir + "out"));
    CHECK((usage->uploads == 0 && usage->buffered_bytes == 0));
}

}  // namespace
}  // namespace dlog::gateway
