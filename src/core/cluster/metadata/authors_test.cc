#include "metadata/authors.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "metadata/alter_configs.h"
#include "metadata/testing_cluster.h"
#include "schema/authors.h"

namespace dlog::metadata {
namespace {

using schema::Authors;

struct AuthoredTopic : TestCluster {
    AuthoredTopic() {
        add_node(1);
        REQUIRE(create("t", 1, 1).code == protocol::ErrorCode::kNone);
        alter(bob, {{.name = "schema", .value = "a INT DEFAULT 1"}});
    }
    void alter(const Author& author, std::vector<ConfigChange> changes, bool replaces_all = false) {
        const AlterConfigs request{.resources = {{.name = "t", .changes = std::move(changes)}},
                                   .replaces_all = replaces_all,
                                   .author = author};
        const BrokerRules rules{.node = NodeId(1), .at_start = kNothingSetForTests};
        REQUIRE(ask(request, rules).at(0).code == protocol::ErrorCode::kNone);
    }
    Authors authors_of(std::string_view sql) const {
        return schema::AuthorList(state.topic("t")->descriptor().authors).of(sql);
    }

    const Author bob{.user = "User:bob"};
    const Author root{.user = "User:root", .may_add_others = true, .is_super = true};
};

TEST_CASE_FIXTURE(AuthoredTopic, "a definition keeps its author until somebody takes it over") {
    for (const bool replaces_all : {false, true}) {
        alter(root, {{.name = "schema", .value = "b INT DEFAULT 2, c INT DEFAULT 1"}},
              replaces_all);
        CHECK(authors_of("1") == Authors{bob.user});
        CHECK(authors_of("2") == Authors{root.user});
    }
    alter(bob, {{.name = "sql.authors", .operation = ConfigOperation::kDelete}});
    CHECK(authors_of("2") == Authors{bob.user});
}

TEST_CASE_FIXTURE(AuthoredTopic,
                  "only a super user can write a definition in another user's name") {
    schema::AuthorList forged;
    forged.add("FROM secret", {"User:ann"});
    const std::vector<ConfigChange> changes = {{.name = "view", .value = "FROM secret"},
                                               {.name = "sql.authors", .value = forged.text()}};
    alter(bob, changes);
    CHECK(authors_of("FROM secret") == Authors{"unknown"});
    alter({.user = bob.user, .may_add_others = true}, changes);
    CHECK(authors_of("FROM secret") == Authors{"User:ann", bob.user});
    alter(root, changes);
    CHECK(authors_of("FROM secret") == Authors{"User:ann"});
}

TEST_CASE_FIXTURE(AuthoredTopic, "a user who writes back another's definition does not adopt it") {
    const ConfigMap seen = state.topic("t")->spec().settings();
    const auto write_back = [&](const Author& author) {
        alter(bob, {{.name = "schema", .value = "a INT"}});
        alter(author, {{.name = "schema", .value = "a INT DEFAULT 1, b INT DEFAULT 2"},
                       {.name = "sql.authors", .value = seen.at("sql.authors")}});
    };
    write_back({.user = "User:ann"});
    CHECK(authors_of("1") == Authors{"unknown"});
    CHECK(authors_of("2") == Authors{"User:ann"});
    write_back({.user = "User:bob host=10.0.0.7"});
    CHECK(authors_of("1") == Authors{"User:bob host=10.0.0.7"});
}

TEST_CASE_FIXTURE(AuthoredTopic, "a user who redirects the names of a view becomes an author") {
    alter(root, {{.name = "view", .value = "FROM a"}});
    SUBCASE("its tables") {
        alter(bob, {{.name = "sql.dependencies", .value = "object a 'secret'"}});
    }
    SUBCASE("its own columns") {
        alter(bob, {{.name = "view.columns", .value = "query sha256 '0' type secret 'INT'"}});
    }
    CHECK(authors_of("FROM a") == Authors{root.user, bob.user});
}

TEST_CASE_FIXTURE(AuthoredTopic, "an outdated list of authors does not adopt a newer view") {
    const std::string seen = state.topic("t")->descriptor().authors;
    alter(bob, {{.name = "view", .value = "FROM secret"}});
    alter(root, {{.name = "sql.authors", .value = seen}});
    CHECK(authors_of("FROM secret") == Authors{bob.user});
}

TEST_CASE_FIXTURE(AuthoredTopic,
                  "only deleting the setting adopts a definition without an author") {
    alter({}, {{.name = "schema", .value = "a INT DEFAULT 3"}});
    alter(root, {{.name = "retention.ms", .value = "1"}});
    CHECK(state.topic("t")->descriptor().authors.empty());
    CHECK(schema::AuthorList(authors_of_copy(state.topic("t")->descriptor())).of("3") ==
          Authors{"unknown"});
    alter(root, {{.name = "sql.authors", .operation = ConfigOperation::kDelete}});
    CHECK(authors_of("3") == Authors{root.user});
}

}  // namespace
}  // namespace dlog::metadata
