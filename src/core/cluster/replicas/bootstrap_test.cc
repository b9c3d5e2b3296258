#include "replicas/bootstrap.h"

#include <doctest/doctest.h>

#include <algorithm>

namespace dlog::replicas {

namespace {

const std::vector<NodeId> kNodes{NodeId(1), NodeId(2), NodeId(3)};
const Members kMembers{{NodeId(1), "a"}, {NodeId(2), "b"}, {NodeId(3), "c"}};
const Membership kMembership{.cluster_id = "a", .members = kMembers};

Introduction fresh(std::string dir_id) {
    return {.dir_id = std::move(dir_id), .nodes = kNodes};
}

Introduction member(std::string dir_id) {
    return {.dir_id = std::move(dir_id),
            .nodes = kNodes,
            .members = kMembers,
            .cluster_id = "a",
            .controllers = kNodes,
            .has_leader = true,
            .addresses = {{NodeId(9), {"i", 9190}}}};
}

TEST_CASE("a new cluster is formed when all its nodes are heard, by each of them alike") {
    const Bootstrap waiting = form(NodeId(1), fresh("a"), {{NodeId(2), fresh("b")}});
    CHECK(!waiting.membership);
    CHECK(waiting.waits_for.ends_with("no response from 3"));
    CHECK(form(NodeId(1), fresh("a"), {{NodeId(2), fresh("b")}, {NodeId(3), fresh("c")}})
              .membership == kMembership);
    CHECK(form(NodeId(3), fresh("c"), {{NodeId(2), fresh("b")}, {NodeId(1), fresh("a")}})
              .membership == kMembership);
}

TEST_CASE("who did not hear of the end of the formation joins by one answer") {
    const Bootstrap joined = form(NodeId(2), fresh("b"), {{NodeId(3), member("c")}});
    CHECK(joined.membership == kMembership);
    CHECK(joined.addresses.contains(NodeId(9)));
}

TEST_CASE("who comes with another data folder, or as another node, refills first") {
    for (const std::int32_t self : {2, 4}) {
        Introduction late{.dir_id = "x", .nodes = {NodeId(3), NodeId(self)}};
        std::ranges::sort(late.nodes);
        Introduction unsure = member("c");
        unsure.has_leader = false;
        CHECK(!form(NodeId(self), late, {{NodeId(3), unsure}}).membership);

        const Bootstrap joined = form(NodeId(self), late, {{NodeId(3), member("c")}});
        REQUIRE(joined.membership);
        CHECK(joined.membership->is_refilling);
        CHECK(joined.membership->members.at(NodeId(self)) == "x");
        CHECK(joined.membership->cluster_id == "a");
        CHECK(joined.membership->controllers == kNodes);

        // A node that restarts during its rebuild requests the controllers again.
        late.members = joined.membership->members;
        late.cluster_id = "a";
        late.is_refilling = true;
        CHECK(!form(NodeId(self), late, {}).membership);
        CHECK(form(NodeId(self), late, {{NodeId(3), member("c")}}).membership == joined.membership);
    }
}

TEST_CASE("a standalone node founds a cluster only if all other nodes are empty") {
    Introduction grown = fresh("b");
    grown.members = {{NodeId(2), "b"}};
    Introduction rival = fresh("c");
    rival.members = {{NodeId(3), "c"}};
    const auto beside = [&](const Introduction& third) {
        return form(NodeId(2), grown, {{NodeId(1), fresh("a")}, {NodeId(3), third}});
    };
    CHECK(beside(fresh("c")).membership == Membership{.cluster_id = "b", .members = grown.members});
    CHECK(beside(rival).waits_for.contains("so has this node"));
    CHECK(beside(member("c")).error.contains("already in a cluster"));
    CHECK(beside({.dir_id = "c", .nodes = {NodeId(3), NodeId(4)}}).waits_for.contains("3, 4"));
    CHECK(!form(NodeId(2), grown, {{NodeId(1), fresh("a")}}).membership);
    CHECK(!form(NodeId(1), fresh("a"), {{NodeId(2), grown}, {NodeId(3), fresh("c")}}).membership);
}

TEST_CASE("nodes that were started for different clusters say so and wait") {
    Introduction other{.dir_id = "b", .nodes = {NodeId(1), NodeId(2)}};
    const Bootstrap formation = form(NodeId(1), fresh("a"), {{NodeId(2), other}});
    CHECK(!formation.membership);
    CHECK(formation.waits_for ==
          "node 2 is configured with the nodes 1, 2, but this node with 1, 2, 3");
}

TEST_CASE("an introduction reads back as it was written, and nothing else is one") {
    for (const Introduction& one : {fresh("a"), member("b")}) {
        const Buffer bytes = encode_introduction(one);
        CHECK(decode_introduction(bytes.view()) == one);
        for (std::size_t size = 0; size < bytes.size(); ++size) {
            CHECK(!decode_introduction(bytes.view().first(size)));
        }
    }
}

}  // namespace

}  // namespace dlog::replicas
