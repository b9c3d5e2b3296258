#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/hex.h"
#include "contract/node.h"
#include "crypto/digest/hash.h"
#include "instance/testing_session.h"
#include "schema/pipeline.h"
#include "wasm/testing_modules.h"

namespace dlog::contract {
namespace {

/// A log whose node only checks modules.
struct CheckingLog final : TestingLog, Node {
    Node* node() override { return this; }
    Result<void> check_module(std::string_view /*bytecode*/) override {
        ++check_count;
        return verdict;
    }

    Result<bool> lock(const Lock&, bool, std::int64_t) override { return false; }
    Result<bool> unlock(const Lock&, bool) override { return false; }
    Result<std::int64_t> generate(bool, std::int32_t, std::int64_t) override { return 0; }
    Result<std::int64_t> change_lease(const LeaseCall&) override { return 0; }
    Result<void> unlock_all(bool) override { return {}; }
    Result<std::vector<SessionLock>> locks() override { return {}; }
    void note_statement(std::string_view) override {}
    void note_idle(SessionPhase, std::string_view) override {}
    Result<std::vector<SessionInfo>> sessions() override { return {}; }
    Result<SessionInfo> own_session() override { return {}; }
    Result<bool> signal(std::int32_t, bool) override { return false; }
    Result<std::string> prepare_to_notify() override { return {}; }
    Result<void> set_listening(const std::string&, bool) override { return {}; }
    bool is_listening(const std::string&) override { return false; }
    std::vector<std::string> channels() override { return {}; }
    Result<std::vector<Pause::Watched>> offsets_of(std::vector<std::string>) override { return {}; }
    Result<std::string> refresh_views(std::vector<std::string>) override { return {}; }
    Result<std::vector<Role>> roles(std::int32_t) override {
        return std::vector{Role{.name = "u"}};
    }
    Result<std::vector<TablePrivileges>> grants(std::int32_t) override { return {}; }
    Result<UserPrivileges> privileges_of(const std::string&, std::int32_t) override { return {}; }
    Result<std::vector<Error>> stage_access(const AccessChange&) override { return {}; }

    Result<void> verdict;
    int check_count = 0;
};

struct DeployedFunctions {
    void deploy(const std::string& name, const std::string& signature, bool has_module = true,
                bool is_readable = true) {
        const std::string bytes = wasm::testing_module(wasm::kTestingScalars);
        const schema::ModuleId id{hex(digest::hash_of(digest::Hash::kSha256, as_bytes(bytes))),
                                  bytes.size()};
        Topic topic{.name = name + ".function", .is_readable = is_readable};
        // Compiled modules are cached by topic id, for all tests.
        static int count = 0;
        topic.id = "function-" + std::to_string(++count);
        topic.pipeline = schema::Pipeline{.module = id, .signature = signature};
        if (const TopicPtr old = log->find(topic.name).value()) REQUIRE(log->drop(old));
        log->add_topic(topic);
        if (has_module) log->append(topic.name, 0, {{.key = id.chunk_key(0), .value = bytes}});
    }

    std::shared_ptr<CheckingLog> log = std::make_shared<CheckingLog>();
    TestingSession sql{log};
};

TEST_CASE_FIXTURE(DeployedFunctions, "a WebAssembly function gets and returns each SQL type") {
    deploy("plus", "(bigint, integer) RETURNS bigint");
    deploy("pick", "(boolean, real, double precision) RETURNS double precision");
    deploy("truth", "(integer) RETURNS boolean");
    deploy("latter", "(text, text) RETURNS text");
    CHECK(sql("SELECT plus(5000000000, -2), PLUS(1, NULL), public.plus($1, 1)", {"2"}) ==
          "4999999998|NULL|3\n");
    CHECK(sql("SELECT pick(true, 1.5, 2), pick(false, 1.5, 2)") == "1.5|2\n");
    CHECK(sql("SELECT truth(256), truth(0), truth(2) = true") == "true|false|true\n");
    CHECK(sql("SELECT latter('a', t) FROM (VALUES ('zwölf und noch mehr'), (''), (NULL)) v(t)") ==
          "zwölf und noch mehr\nNULL\nNULL\n");
    CHECK(sql("WITH c AS NOT MATERIALIZED (SELECT plus(i, 1) AS n FROM range(5000) r(i)) "
              "SELECT sum(a.n) FROM c a JOIN c b USING (n)") == "12502500\n");
    CHECK(sql("SELECT plus('a'::text)").starts_with("42883"));
}

TEST_CASE_FIXTURE(DeployedFunctions, "an engine compiles only a module that the node has checked") {
    deploy("truth", "(integer) RETURNS boolean");
    log->verdict = fail("55000", "too complex");
    CHECK(sql("SELECT truth(1)") == "55000 function truth: too complex");
    log->verdict = {};
    for (int i = 0; i < 2; ++i) CHECK(sql("SELECT truth(1)") == "true\n");
    CHECK(log->check_count == 2);
}

TEST_CASE_FIXTURE(DeployedFunctions, "a WebAssembly function keeps no state between statements") {
    deploy("calls", "() RETURNS integer");
    for (int i = 0; i < 2; ++i) CHECK(sql("SELECT calls() FROM range(3)") == "1\n2\n3\n");
}

TEST_CASE_FIXTURE(DeployedFunctions, "a WebAssembly function that fails fails its statement") {
    deploy("panic", "() RETURNS integer");
    const Error error = sql.run("SELECT panic()").error.value();
    CHECK((error.sqlstate == "38000" && error.detail == "sorry!"));
    CHECK(error.message.starts_with("function panic: the module failed"));
    deploy("deep", "() RETURNS integer");
    CHECK(sql("SELECT deep()").contains("call stack exhausted"));
    deploy("plus", "() RETURNS integer");
    CHECK(sql("SELECT plus()").starts_with("55000 function plus: the module must export"));
    deploy("truth", "(integer) RETURNS boolean", false);
    CHECK(sql("SELECT truth(1)").contains("its module is incomplete"));
}

TEST_CASE_FIXTURE(DeployedFunctions,
                  "the memory of WebAssembly functions counts toward the limit") {
    deploy("grow", "(integer) RETURNS integer");
    CHECK(sql("SELECT grow(160000), grow(1000)") == "-1|1\n");
    std::string many = "SELECT grow(1000)";
    for (int i = 0; i < 200; ++i) many += ", grow(1000)";
    CHECK(sql(many).starts_with("53200"));
    CHECK(sql("SELECT grow(1000)") == "1\n");
}

TEST_CASE_FIXTURE(DeployedFunctions, "a WebAssembly function cannot replace a built-in one") {
    deploy("lower", "(text, text) RETURNS text");
    CHECK(sql("SELECT lower('A')") == "a\n");
    CHECK(sql("SELECT lower('A', 'B')").starts_with("42883"));
}

TEST_CASE_FIXTURE(DeployedFunctions, "SQL cannot call a function that transforms records") {
    log->add_topic({.name = "mask.function"});
    CHECK(sql("SELECT mask(1)").starts_with("42809 mask is not an SQL function"));
}

TEST_CASE_FIXTURE(DeployedFunctions, "each execution checks the privilege on a function") {
    deploy("truth", "(integer) RETURNS boolean");
    CHECK(sql("PREPARE p AS SELECT truth(1)").empty());
    CHECK(sql("EXECUTE p") == "true\n");
    deploy("truth", "(integer) RETURNS boolean", true, false);
    CHECK(sql("EXECUTE p") == "42501 permission denied for function truth");
}

TEST_CASE_FIXTURE(DeployedFunctions, "stored SQL cannot call a WebAssembly function") {
    deploy("plus", "(bigint, integer) RETURNS bigint");
    REQUIRE_FALSE(sql.run("CREATE TABLE t (a bigint PRIMARY KEY)").error);
    CHECK_FALSE(sql.run("INSERT INTO t VALUES (plus(1, 2))").error);
    CHECK_FALSE(sql.run("UPDATE t SET a = plus(a, 1) WHERE a = 3").error);
    CHECK(sql("SELECT a FROM t WHERE a = plus(2, 2)") == "4\n");
    for (const char* const statement :
         {"CREATE VIEW v AS SELECT plus(a, 1) AS b FROM t",
          "CREATE MATERIALIZED VIEW m AS SELECT plus(a, 1) AS b FROM t",
          "SUBSCRIBE (SELECT plus(a, 1) AS b FROM t)", "CREATE UNIQUE INDEX ON t (plus(a, 1))",
          "CREATE TABLE u (a bigint CHECK (plus(a, 1) > 0))",
          "CREATE TABLE w (a bigint DEFAULT plus(1, 1))"}) {
        const std::string outcome = sql(statement);
        CHECK_MESSAGE(outcome.starts_with("0A000"), outcome);
    }
}

}  // namespace
}  // namespace dlog::contract
