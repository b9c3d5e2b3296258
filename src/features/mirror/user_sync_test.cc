#include <doctest/doctest.h>

#include <cstdint>
#include <string>

#include "base/testing_environment.h"
#include "client/admin/access.h"
#include "mirror/failback.h"
#include "mirror/failover.h"
#include "mirror/testing_clusters.h"

namespace dlog::mirror::testing {

namespace {

/// Uses roles as the items, because they do not close a cluster. Each mirror is a new process.
struct RolePair : ClusterPair {
    using ClusterPair::ClusterPair;

    void alter(Site& site, client::RoleChange change, const std::string& role) {
        REQUIRE(run(
            client::alter_role(*site.client, change, role, "", site.client->default_deadline())));
    }
    void add(Site& site, const std::string& role) {
        alter(site, client::RoleChange::kCreate, role);
    }
    void drop(Site& site, const std::string& role) {
        alter(site, client::RoleChange::kDelete, role);
    }

    /// Returns the target's roles.
    Values sync(Site& from, Site& to) {
        REQUIRE(mirror_once(from, to, {.copies_users = true}).all_problems().empty());
        return roles_at(to);
    }

    Values roles_at(Site& site) {
        const auto roles =
            run(client::describe_roles(*site.client, site.client->default_deadline()));
        Values names;
        for (const client::Role& role : roles.value()) names.push_back(role.name);
        return names;
    }
};

Task<void> copy_users_once(Sites& sites) {
    Mirror mirror(sites, {.copies_users = true, .is_once = true});
    co_await mirror.run();
}

Task<void> promote_t(Sites& sites) {
    const auto promoted = co_await promote_all(sites, Values(1, "t"), true);
    CHECK(promoted.has_value());
}

Task<void> fail_over_with_users(Sites& sites) {
    const auto done = co_await take_over(sites, {.copies_users = true}, seconds(1));
    CHECK_MESSAGE(done.has_value(), done.error().text());
}

template <bool kCopiesUsers>
Task<void> fail_back(Sites& sites) {
    const auto rejoined = co_await rejoin(sites, Selection(), false, kCopiesUsers);
    CHECK(rejoined.has_value());
}

}  // namespace

TEST_CASE("a mirror that outlives a forced failover changes no user until a failback") {
    RolePair two;
    two.create(two.east, "t");
    two.add(two.east, "revoked");
    two.sync(two.east, two.west);
    two.create(two.east, "late");
    two.run_process(two.east, two.west, promote_t);
    two.drop(two.west, "revoked");
    const Status status = two.mirror_once(two.east, two.west, {.copies_users = true});
    CHECK(status.problems.at(0).contains("have failed over"));
    CHECK(two.roles_at(two.west).empty());
    two.run_process(two.east, two.west, fail_back<false>);
    two.run_process(two.east, two.west, copy_users_once);
    CHECK(two.roles_at(two.west).empty());
    two.run_process(two.east, two.west, fail_back<true>);
    CHECK(two.sync(two.east, two.west) == Values{"revoked"});
}

TEST_CASE("users follow planned failovers in both directions") {
    RolePair two;
    two.create(two.east, "t");
    for (int cycle = 0; cycle < 2; ++cycle) {
        two.add(two.east, "role");
        two.run_process(two.east, two.west, fail_over_with_users);
        two.drop(two.west, "role");
        two.run_process(two.west, two.east, fail_over_with_users);
        CHECK(two.roles_at(two.east).empty());
    }
    CHECK_FALSE(two.has_said("the target keeps"));
}

TEST_CASE("a failover back resumes the copying of users even if it is retried") {
    bool has_finished = false;
    for (std::uint64_t calls = 1; !has_finished;
         calls += number_from_environment("DLOG_MIRROR_STRIDE", 59)) {
        CAPTURE(calls);
        RolePair two;
        two.create(two.east, "t");
        two.run_process(two.east, two.west, fail_over_with_users);
        has_finished = two.run_process(two.west, two.east, fail_over_with_users, calls);
        two.run_process(two.west, two.east, fail_over_with_users);
        two.add(two.east, "new");
        REQUIRE(two.sync(two.east, two.west) == Values{"new"});
    }
}

TEST_CASE("a deletion reaches the target, wherever the mirror that copied the item was killed") {
    bool has_finished = false;
    for (std::uint64_t calls = 1; !has_finished;
         calls += number_from_environment("DLOG_MIRROR_STRIDE", 13)) {
        CAPTURE(calls);
        RolePair two;
        two.add(two.east, "copied");
        two.add(two.west, "local");
        has_finished = two.run_process(two.east, two.west, copy_users_once, calls);
        two.drop(two.east, "copied");
        REQUIRE(two.sync(two.east, two.west) == Values{"local"});
    }
}

TEST_CASE("the opposite direction keeps an item that a killed mirror has not copied") {
    bool has_finished = false;
    for (std::uint64_t calls = 1; !has_finished;
         calls += number_from_environment("DLOG_MIRROR_STRIDE", 13)) {
        CAPTURE(calls);
        RolePair two;
        two.add(two.east, "new");
        has_finished = two.run_process(two.east, two.west, copy_users_once, calls);
        REQUIRE(two.sync(two.west, two.east) == Values{"new"});
    }
}

TEST_CASE("the opposite direction applies the deletions since the failover once") {
    RolePair two(1, 3);
    two.add(two.east, "kept");
    two.add(two.east, "revoked");
    REQUIRE(two.sync(two.east, two.west) == Values{"kept", "revoked"});
    two.drop(two.west, "revoked");
    CHECK(two.sync(two.west, two.east) == Values{"kept"});
    two.add(two.east, "revoked");
    CHECK(two.sync(two.west, two.east) == Values{"kept", "revoked"});
    CHECK(two.has_said("the target keeps"));
}

}  // namespace dlog::mirror::testing
