#include "console/access_history.h"

#include <doctest/doctest.h>

#include <string>

namespace dlog::console {
namespace {

std::string event_of(const std::string& members) {
    return R"({"time":"2026-12-21T09:41:07.512Z","event":"change",)" + members + '}';
}

TEST_CASE("a change is read as the audit has written it, and taken back") {
    const access::Rule rule{.pattern_type = access::PatternType::kPrefixed,
                            .resource_name = "o\"rders",
                            .principal = "Role:reader",
                            .host = "10.0.0.7",
                            .operation = access::Operation::kDescribeConfigs,
                            .permission = access::Permission::kDeny};
    const access::Entries entries{.users = {"ann"},
                                  .roles = {"reader"},
                                  .members = {{"reader", "User:ann"}},
                                  .rules = {rule}};
    const access::Change removal{.removed = entries};
    CHECK(change_in(event_of(R"("outcome":"done","access":)" + access::change_json(removal))) ==
          removal);

    const metadata::State nothing;
    Access access(nothing);
    access.take_back(removal);
    CHECK(access.users.contains("ann"));
    CHECK(access.rules.contains(rule));
    CHECK(access.rules.roles_of({.principal = {.name = "ann"}}) == entries.roles);
    access.take_back({.added = entries});
    CHECK(access.users.empty());
    CHECK(access.rules.size() == 0);
    CHECK(access.rules.roles().is_empty());
}

TEST_CASE("a change that its event does not spell out is unknown") {
    CHECK_FALSE(change_in(event_of(R"("action":"CreateAcls","outcome":"done","access":null)")));
}

TEST_CASE("other events change nothing, whatever their names say") {
    for (const char* const members :
         {R"("action":"DeleteAcls","resources":"cluster:kafka-cluster","outcome":"done")",
          R"("action":"CreateAcls","resources":"x","outcome":"CLUSTER_AUTHORIZATION_FAILED")",
          R"("action":"AlterConfigs","resources":"topic:t","outcome":"done")",
          R"("client_id":",\"access\":null","action":"DeleteTopics","outcome":"done")"}) {
        CAPTURE(members);
        CHECK(change_in(event_of(members)) == access::Change());
    }
}

}  // namespace
}  // namespace dlog::console
