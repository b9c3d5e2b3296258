#include "statements/grants/plan.h"

#include <doctest/doctest.h>

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "statements/grants/roles.h"
#include "statements/grants/statement.h"
#include "statements/names/names.h"

namespace dlog::grants {
namespace {

using access::Operation;

/// The user `root` runs statements.
struct Cluster {
    explicit Cluster(bool has_rules = true) {
        if (has_rules) REQUIRE(run("ALTER ROLE CURRENT_USER SUPERUSER") == "01000");
    }

    /// Returns the SQLSTATE of the error or of the first warning, or "done".
    std::string run(const std::string& text) {
        auto statement = parse_statement(text);
        if (!statement) return statement.error().sqlstate;
        if (!*statement) return "other";
        if (auto* const change = std::get_if<Privileges>(&(*statement)->action)) {
            for (const Names& parts : change->names) {
                const std::string schema = parts.size() > 1 ? parts[0] : "public";
                if (change->kind == "database") change->topics.push_back(parts[0] + "..");
                if (change->kind == "schema")
                    change->topics.push_back(names::schema_topic("", parts[0]));
                if (change->kind == "relation")
                    change->topics.push_back(names::schema_topic("", schema) + parts.back());
            }
        }
        const auto plan = plan_statement(**statement, {tables, seen}, access);
        if (!plan) return plan.error().sqlstate;
        return plan->warnings.empty() ? "done" : plan->warnings.front().sqlstate;
    }

    /// Returns the topics on which the user may perform the operation.
    [[nodiscard]] std::string may(const std::string& user, Operation operation) const {
        std::string names;
        for (const auto& [name, table] : tables) {
            if (access.rules.may(access.policy, {.principal = {.name = user}}, operation,
                                 access::ResourceType::kTopic, name)) {
                names += (names.empty() ? "" : " ") + name;
            }
        }
        return names;
    }

    Access access{.policy = {.is_open_without_rules = true},
                  .caller = {.principal = {.name = "root"}},
                  .rules = {},
                  .users = {"root", "ann", "bob"}};
    Tables tables = {{"__consumer_offsets", {}},
                     {"t", {.is_keyed = true}},
                     {"t__constraints", {}},
                     {"t_id_seq", {.is_sequence = true, .owner = "t"}},
                     {"u", {}}};
    std::optional<std::set<std::string>> seen;
};

TEST_CASE("a grant on a table covers its companion and its sequences") {
    Cluster cluster;
    CHECK(cluster.run("GRANT SELECT, INSERT, UPDATE, DELETE ON TABLE public.T TO ann") == "done");
    CHECK(cluster.may("ann", Operation::kWrite) == "t t__constraints t_id_seq");
    CHECK(cluster.may("ann", Operation::kDelete).empty());
    CHECK(cluster.run("REVOKE DELETE ON t FROM ann") == "01000");
    CHECK(cluster.may("ann", Operation::kWrite).empty());
    CHECK(cluster.may("ann", Operation::kRead) == "t t__constraints t_id_seq");
    CHECK(cluster.run("REVOKE ALL PRIVILEGES ON t FROM ann CASCADE") == "done");
    CHECK(cluster.may("ann", Operation::kDescribe).empty());
}

TEST_CASE("ALL TABLES are those that exist, without the nodes' own") {
    Cluster cluster;
    CHECK(cluster.run("GRANT SELECT ON ALL TABLES IN SCHEMA public TO ann") == "done");
    cluster.tables["later"] = {};
    CHECK(cluster.may("ann", Operation::kRead) == "t t__constraints t_id_seq u");
    cluster.seen = {{"u", "staged"}};
    CHECK(cluster.run("GRANT SELECT ON ALL TABLES IN SCHEMA public TO bob") == "done");
    CHECK(cluster.run("GRANT SELECT ON staged TO bob") == "done");
    CHECK(cluster.may("bob", Operation::kRead) == "u");
    CHECK(cluster.run("GRANT SELECT ON nowhere TO bob") == "42P01");
    CHECK(cluster.run("GRANT SELECT ON \"*\" TO bob") == "42P01");
}

TEST_CASE("default privileges on functions and types warn that they have no effect") {
    Cluster cluster;
    CHECK(cluster.run("ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO ann") == "01007");
    CHECK(cluster.run("ALTER DEFAULT PRIVILEGES REVOKE USAGE ON TYPES FROM ann") == "01006");
}

TEST_CASE("a REVOKE that would leave the right in place fails") {
    Cluster cluster;
    CHECK(cluster.run("ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO ann") ==
          "01000");
    CHECK(cluster.run("REVOKE SELECT ON u FROM ann") == "0LP01");
    CHECK(cluster.run("REVOKE SELECT ON ALL TABLES IN SCHEMA public FROM ann") == "done");
    CHECK(cluster.may("ann", Operation::kRead).empty());
    CHECK(cluster.run("REVOKE ALL ON u FROM root") == "0LP01");
}

TEST_CASE("no statement locks its user out by a first rule, or removes the last one") {
    Cluster cluster(false);
    CHECK(cluster.run("GRANT SELECT ON t TO ann") == "01007");
    CHECK(cluster.run("ALTER ROLE ann SUPERUSER") == "01007");
    CHECK(cluster.access.rules.size() == 0);
    CHECK(cluster.run("CREATE ROLE admins ROLE CURRENT_USER") == "done");
    CHECK(cluster.run("ALTER ROLE admins SUPERUSER") == "01000");
    for (const char* const last :
         {"DROP ROLE admins", "DROP OWNED BY admins", "ALTER ROLE admins NOSUPERUSER"}) {
        CHECK(cluster.run(last) == "55000");
    }
    CHECK(is_administrator(cluster.access, cluster.access.caller));
    CHECK(cluster.may("ann", Operation::kRead).empty());
}

TEST_CASE("roles have users as members, and a role that may sign in is its own") {
    Cluster cluster;
    for (const char* const text :
         {"CREATE ROLE readers", "GRANT SELECT ON u TO readers", "CREATE USER cy IN ROLE readers",
          "CREATE ROLE app", "ALTER ROLE app WITH LOGIN PASSWORD 'x'",
          "GRANT readers TO app, \"Group:bi\""}) {
        CHECK_MESSAGE(cluster.run(text) == "done", text);
    }
    CHECK(cluster.may("cy", Operation::kRead) == "u");
    CHECK(cluster.may("app", Operation::kRead) == "u");
    CHECK(cluster.run("DROP USER app, cy") == "done");
    CHECK(cluster.may("app", Operation::kRead).empty());
    CHECK(cluster.access.users == std::set<std::string>{"ann", "bob", "root"});
}

TEST_CASE("statements that cannot be done say why, and change nothing") {
    Cluster cluster;
    REQUIRE(cluster.run("CREATE ROLE a") == "done");
    REQUIRE(cluster.run("CREATE ROLE b") == "done");
    const std::pair<const char*, const char*> cases[] = {
        {"GRANT SELECT ON t TO ann, nobody", "42704"},
        {"GRANT SELECT ON t TO \"*\"", "42704"},
        {"GRANT SELECT (id) ON t TO ann", "0A000"},
        {"GRANT SELECT ON t TO ann WITH GRANT OPTION", "0A000"},
        {"GRANT SELECT ON ALL TABLES IN SCHEMA other TO ann", "3F000"},
        {"GRANT FLY ON t TO ann", "0LP01"},
        {"GRANT SELECT ON t", "42601"},
        {"GRANT a TO b", "0A000"},
        {"GRANT ann TO bob", "0LP01"},
        {"GRANT a TO PUBLIC", "0LP01"},
        {"CREATE ROLE ann", "42710"},
        {"CREATE USER \"*\"", "42939"},
        {"CREATE USER \"User:x\"", "42939"},
        {"ALTER ROLE PUBLIC SUPERUSER", "42704"},
        {"CREATE USER x PASSWORD 'SCRAM-SHA-256$4096:a$b:c'", "0A000"},
        {"CREATE USER x PASSWORD 'open", "42601"},
        {"CREATE USER x VALID UNTIL '2030-01-01'", "0A000"},
        {"CREATE ROLE x NOINHERIT", "0A000"},
        {"ALTER ROLE a PASSWORD 'x'", "0A000"},
        {"DROP USER root", "55006"},
        {"DROP ROLE IF EXISTS x", "00000"},
        {"CREATE USER MAPPING FOR x SERVER y", "other"},
        {"CREATE TABLE role (a INT)", "other"}};
    for (const auto& [text, state] : cases) CHECK_MESSAGE(cluster.run(text) == state, text);
    CHECK(cluster.access.rules.size() == 4);
    CHECK(cluster.access.users.size() == 3);
}

TEST_CASE("a stranger sees only its own roles and grants") {
    Cluster cluster;
    for (const char* const text :
         {"CREATE ROLE readers ROLE ann", "GRANT SELECT ON u TO readers, bob"})
        REQUIRE(cluster.run(text) == "done");
    cluster.access.caller = {.principal = {.name = "ann"}};
    std::vector<std::string> names;
    for (const contract::Role& role : list_roles(cluster.access, false)) names.push_back(role.name);
    CHECK(names == std::vector<std::string>{"ann", "readers", "dlog"});
    const auto grants = list_grants(cluster.access, cluster.tables, false);
    REQUIRE(grants->size() == 1);
    CHECK(grants->front().grantee == "readers");
    CHECK(list_grants(cluster.access, cluster.tables, true)->size() == 2);
    CHECK(privileges_of(cluster.access, cluster.tables, "bob", false).error().sqlstate == "42704");
    CHECK(privileges_of(cluster.access, cluster.tables, "bob", true)->tables.back().may_read);
}

TEST_CASE("a conditional ACL is listed as a grant only if it holds for every client") {
    const auto grant_count = [](const std::string& principal, const std::string& condition) {
        Cluster cluster;
        cluster.access.rules.add({.resource_name = "u",
                                  .principal = principal,
                                  .host = "if " + condition,
                                  .operation = Operation::kRead});
        const auto grants = list_grants(cluster.access, cluster.tables, true).value();
        return std::ranges::count(grants, true, &contract::TablePrivileges::may_read);
    };
    for (const char* const principal : {"User:*", "Role:staff"}) {
        for (const char* const condition :
             {"user.name != 'bob'", "!('temps' in user.groups)", "user.address != '10.0.0.1'"})
            CHECK(grant_count(principal, condition) == 0);
        CHECK(grant_count(principal, "resource.name == 'u'") == 1);
    }
    CHECK(grant_count("User:ann", "user.name != 'bob'") == 1);
}

TEST_CASE("no password is shown, however wrong its statement is") {
    for (const char* const text :
         {"CREATE USER x PASSWORD 'tulip'", "alter role x password /* c */ E'tulip'",
          "CREATE USER x PASSWORD tulip", "CREATE USER x PASWORD $$tulip$$",
          "CRATE USER x PASSWORD 'tulip'", "DO $$ BEGIN CREATE ROLE x PASSWORD 'tulip'; END $$",
          "CREATE USER x PASSWORD 'tulip"}) {
        CHECK_FALSE(without_password(text).contains("tulip"));
        const auto parsed = parse_statement(text);
        if (!parsed) CHECK_FALSE(parsed.error().message.contains("tulip"));
    }
    CHECK(without_password("SELECT password FROM users") == "SELECT password FROM users");
}

}  // namespace
}  // namespace dlog::grants
