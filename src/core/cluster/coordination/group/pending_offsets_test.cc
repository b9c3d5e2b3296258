#include <doctest/doctest.h>

#include <optional>
#include <string>

#include "coordination/group/harness.h"

namespace dlog::coordination::test {
namespace {

constexpr Producer kFirst{.id = ProducerId(7), .epoch = ProducerEpoch(0)};
constexpr Producer kSecond{.id = ProducerId(8), .epoch = ProducerEpoch(0)};

ErrorCode commit(World& world, std::int64_t offset, std::optional<Producer> transaction,
                 std::int32_t partition = 0) {
    return world.commit(World::request_of("", -1, offset, "orders", partition), 3, transaction);
}

protocol::OffsetFetchResponse::OffsetFetchResponsePartitions stable(World& world,
                                                                    std::int32_t partition = 0) {
    protocol::OffsetFetchRequest::OffsetFetchRequestGroup request;
    request.group_id = "g";
    request.topics.emplace().push_back({.name = "orders", .partition_indexes = {partition}});
    const Ticket ticket = ++world.last_ticket;
    world.apply(FetchOffsets{ticket, request, true}, ticket);
    return world.get<protocol::OffsetFetchResponse::OffsetFetchResponseGroup>(ticket)
        .topics.at(0)
        .partitions.at(0);
}

TEST_CASE("an offset of a transaction counts once that is committed, also after a restart") {
    for (const bool restarts : {false, true}) {
        World world;
        CHECK(commit(world, 10, std::nullopt) == ErrorCode::kNone);
        CHECK(commit(world, 20, kFirst) == ErrorCode::kNone);
        if (restarts) world.restart();
        CHECK(world.committed() == 10);
        CHECK(stable(world).error_code == ErrorCode::kUnstableOffsetCommit);
        CHECK(stable(world, 1).error_code == ErrorCode::kNone);
        world.end(kFirst, true);
        if (restarts) world.restart();
        CHECK(world.committed() == 20);
        CHECK(stable(world).committed_offset == 20);
    }
}

TEST_CASE("an offset of an aborted transaction never counts") {
    World world;
    CHECK(commit(world, 20, kFirst) == ErrorCode::kNone);
    CHECK(commit(world, 30, kSecond) == ErrorCode::kNone);
    world.end(kFirst, false);
    CHECK(world.committed() == -1);
    CHECK(stable(world).error_code == ErrorCode::kUnstableOffsetCommit);
    world.end(kSecond, true);
    CHECK(world.committed() == 30);
    world.restart();
    CHECK(world.committed() == 30);
}

TEST_CASE("the later of two commits wins, whichever becomes valid last") {
    World world;
    CHECK(commit(world, 20, kFirst) == ErrorCode::kNone);
    CHECK(commit(world, 21, std::nullopt) == ErrorCode::kNone);
    world.end(kFirst, true);
    CHECK(world.committed() == 21);
    CHECK(commit(world, 22, std::nullopt) == ErrorCode::kNone);
    CHECK(commit(world, 23, kFirst) == ErrorCode::kNone);
    world.end(kFirst, true);
    CHECK(world.committed() == 23);
    world.restart();
    CHECK(world.committed() == 23);
}

TEST_CASE("a group lasts as long as a transaction has offsets for it") {
    GroupSettings settings;
    settings.offsets_retention = seconds(100);
    settings.offsets_check_interval = seconds(10);
    World world(settings);
    CHECK(commit(world, 20, kFirst) == ErrorCode::kNone);
    world.advance(seconds(1000));
    CHECK(world.state() == "Empty");
    world.restart();
    CHECK(world.state() == "Empty");
    world.end(kFirst, false);
    world.advance(seconds(1000));
    CHECK(world.state() == "Dead");
}

TEST_CASE("what is deleted does not come back with the end of a transaction") {
    World world;
    CHECK(commit(world, 20, kFirst) == ErrorCode::kNone);
    SUBCASE("the group") {
        CHECK(world.remove() == ErrorCode::kNone);
    }
    SUBCASE("the topic") {
        const std::vector<DeletedTopic> gone = {{.name = "orders", .id = {1, 1}}};
        world.apply(TopicsDeleted{gone}, 0);
    }
    SUBCASE("the offset") {
        protocol::OffsetDeleteRequest request;
        request.group_id = "g";
        request.topics.push_back({.name = "orders", .partitions = {{.partition_index = 0}}});
        const Ticket ticket = ++world.last_ticket;
        world.apply(DeleteOffsets{ticket, request}, ticket);
        CHECK(world.get<protocol::OffsetDeleteResponse>(ticket).error_code == ErrorCode::kNone);
    }
    world.end(kFirst, true);
    CHECK(world.committed() == -1);
    world.restart();
    CHECK(world.committed() == -1);
}

TEST_CASE("a member of a group may commit in a transaction while the group rebalances") {
    World world;
    const auto ids = start_group(world, 1);
    CHECK(world.commit(World::request_of(ids[0], 9, 5), 3, kFirst) ==
          ErrorCode::kIllegalGeneration);
    CHECK(world.commit(World::request_of("other", 1, 5), 3, kFirst) == ErrorCode::kUnknownMemberId);
    CHECK(world.commit(World::request_of(ids[0], 1, 5), 3, kFirst) == ErrorCode::kNone);
    // Clients older than KIP-447 do not send a member id.
    CHECK(world.commit(World::request_of("", -1, 6), 3, kFirst) == ErrorCode::kNone);
    CHECK(world.commit(World::request_of("", -1, 6), 3) == ErrorCode::kUnknownMemberId);
}

}  // namespace
}  // namespace dlog::coordination::test
