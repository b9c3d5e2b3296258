#include "metadata/catalog/access_changes.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "metadata/acls.h"
#include "metadata/catalog/changes.h"
#include "metadata/roles.h"
#include "metadata/snapshot.h"
#include "metadata/testing_cluster.h"

namespace dlog::metadata {
namespace {

using protocol::ErrorCode;

struct AccessCluster : TestCluster {
    BrokerRules rules{.node = NodeId(1), .at_start = kNothingSetForTests, .settings = {}};

    AccessCluster() { add_node(1); }
    ErrorCode prepare(std::uint64_t id, std::vector<AccessRecord> changes) {
        const auto reply =
            ask(Prepare{.id = {9, id}, .topics = {}, .access = std::move(changes)}, rules);
        return reply ? ErrorCode::kNone : reply.error().code;
    }
    void finish(std::uint64_t id, bool commits) {
        REQUIRE(ask(Finish{.id = {9, id}, .commits = commits}).has_value());
    }
    [[nodiscard]] AccessRecord password(const std::string& user, std::string key,
                                        bool is_removed = false) const {
        return ScramCredentialRecord{.user = user,
                                     .mechanism = 1,
                                     .stored_key = std::move(key),
                                     .is_removed = is_removed,
                                     .user_id = user_id_of(state, user)};
    }
};

AclRecord read_grant(std::string principal) {
    return acl_record({.resource_name = "t",
                       .principal = std::move(principal),
                       .operation = access::Operation::kRead});
}

/// Returns the records of the users, roles and ACLs.
std::vector<Record> access_of(const State& state) {
    std::vector<Record> records = snapshot_records(state);
    std::erase_if(records, [](const Record& record) {
        return std::visit([](const auto& one) { return !requires { AccessRecord(one); }; }, record);
    });
    return records;
}

TEST_CASE("of two transactions that create a role or a user, one fails before its commit point") {
    for (const bool is_role : {true, false}) {
        AccessCluster cluster;
        const AccessRecord creation =
            is_role ? AccessRecord(RoleRecord{"staff"}) : cluster.password("ann", "a");
        REQUIRE(cluster.prepare(1, {creation}) == ErrorCode::kNone);
        CHECK(access_of(cluster.state).empty());
        CHECK(cluster.prepare(2, {creation}) == kCatalogConflict);
        CHECK(cluster.prepare(3, {RoleRecord{"acme..staff"}}) == ErrorCode::kNone);
        if (is_role)
            CHECK(cluster.ask(AlterRole{.role = "staff"}).code == ErrorCode::kDuplicateResource);
        cluster.finish(1, true);
        CHECK(cluster.prepare(2, {creation}) == ErrorCode::kDuplicateResource);
    }
}

TEST_CASE("a plan from before a revocation cannot undo it") {
    AccessCluster cluster;
    cluster.apply({RoleRecord{"staff"}});
    const std::vector<AccessRecord> again = {RoleMemberRecord{"staff", "User:eve", true},
                                             RoleMemberRecord{"staff", "User:eve"}};
    CHECK(cluster.prepare(1, again) == kCatalogConflict);
}

TEST_CASE("a user that a transaction drops and creates again has a new id, and no old token") {
    AccessCluster cluster;
    REQUIRE(cluster.prepare(1, {cluster.password("ann", "a")}) == ErrorCode::kNone);
    cluster.finish(1, true);
    cluster.apply({DelegationTokenRecord{.token_id = "token", .owner = "User:ann"}});
    const std::int64_t before = user_id_of(cluster.state, "ann");
    REQUIRE(cluster.prepare(2, {cluster.password("ann", "", true), cluster.password("ann", "b")}) ==
            ErrorCode::kNone);
    cluster.finish(2, true);
    CHECK(user_id_of(cluster.state, "ann") != before);
    CHECK(cluster.state.delegation_tokens().find("token") == nullptr);
}

TEST_CASE("a deletion between Prepare and Finish has the effect of one after the commit") {
    for (std::uint64_t seed = 0; seed < 300; ++seed) {
        CAPTURE(seed);
        Random random(seed);
        const auto any_name = [&] { return std::string(1, "ab"[random.below(2)]); };
        AccessCluster concurrent;
        AccessCluster serial;
        const auto on_both = [&](const std::vector<Record>& records) {
            concurrent.apply(records);
            serial.apply(records);
        };
        on_both({RoleRecord{"a"}, RoleRecord{"b"}, RoleMemberRecord{"b", "User:a"}});
        on_both(access_records(serial.state, std::vector{serial.password("a", "old")}));
        std::vector<AccessRecord> changes;
        for (std::uint64_t i = random.below(6); i < 6; ++i) {
            const std::vector<AccessRecord> choices[] = {
                {read_grant("Role:" + any_name())},
                {RoleMemberRecord{any_name(), "User:" + any_name()}},
                {RoleMemberRecord{"b", "User:a", true}, RoleMemberRecord{"b", "User:a"}},
                {serial.password(any_name(), "new")},
                {RoleRecord{"a", true}, RoleRecord{"a"}}};
            const auto& chosen = choices[random.below(std::size(choices))];
            changes.insert(changes.end(), chosen.begin(), chosen.end());
        }
        AclRecord revocation = read_grant("Role:" + any_name());
        revocation.is_removed = true;
        const std::vector<Record> deletions[] = {
            {RoleRecord{any_name(), true}},
            {RoleMemberRecord{"b", "User:a", true}},
            {revocation},
            access_records(serial.state, std::vector{serial.password("a", "", true)})};
        const std::vector<Record>& deletion = deletions[random.below(std::size(deletions))];
        const bool commits = random.chance(3, 4);
        for (AccessCluster* const one : {&concurrent, &serial})
            REQUIRE(one->prepare(1, changes) == ErrorCode::kNone);
        serial.finish(1, commits);
        on_both(deletion);
        // The pending change survives a snapshot.
        AccessCluster restored;
        for (const Record& record : snapshot_records(concurrent.state))
            restored.state.apply(decode_record(encode_record(record).value().view()).value());
        restored.finish(1, commits);
        CHECK((access_of(restored.state) == access_of(serial.state)));
    }
}

}  // namespace
}  // namespace dlog::metadata
