#include <doctest/doctest.h>

#include <map>
#include <set>

#include "base/random.h"
#include "coordination/group/harness.h"
#include "coordination/group/share_group.h"

namespace dlog::coordination::test {
namespace {

constexpr TopicId kQueueTopic{1, 1};

template <class Result, class Input>
Result managed_call(World& world, Input input) {
    input.ticket = ++world.last_ticket;
    return world.get<Result>(world.apply(input, input.ticket));
}

protocol::ShareGroupHeartbeatResponse share_beat(World& world, const std::string& member,
                                                 std::int32_t epoch = 0) {
    protocol::ShareGroupHeartbeatRequest request{
        .group_id = "g", .member_id = member, .member_epoch = epoch};
    if (epoch == 0) request.subscribed_topic_names = {{"orders"}};
    return managed_call<protocol::ShareGroupHeartbeatResponse>(
        world, ShareHeartbeat{.caller = {}, .request = request});
}

ShareProgressReply share_write(World& world, std::int64_t start, const ShareFields& share = {},
                               std::int32_t partition = 0) {
    return managed_call<ShareProgressReply>(world, WriteShareProgress{.group_id = "g",
                                                                      .topic = kQueueTopic,
                                                                      .partition = partition,
                                                                      .start_offset = start,
                                                                      .share = share});
}

TEST_CASE("members of a share group share partitions once they outnumber them") {
    World world;
    for (std::size_t count = 1; count <= 6; ++count) {
        share_beat(world, std::to_string(count));
        std::multiset<std::int32_t> assigned;
        for (std::size_t member = 1; member <= count; ++member) {
            const auto response = share_beat(world, std::to_string(member));
            const auto& partitions = response.assignment->topic_partitions.at(0).partitions;
            assigned.insert(partitions.begin(), partitions.end());
        }
        CHECK(assigned.size() == std::max<std::size_t>(count, 4));
        CHECK(std::set(assigned.begin(), assigned.end()).size() == 4);
    }
    world.advance(seconds(46));
    CHECK(share_beat(world, "1", 6).error_code == ErrorCode::kUnknownMemberId);
    CHECK(world.coordinator->counts().members == 0);
}

TEST_CASE("only the latest leader stores a share group's progress, and only in order") {
    World world;
    CHECK(share_write(world, 5).error == ErrorCode::kGroupIdNotFound);
    share_beat(world, "m");
    const ShareProgress first = share_write(world, 5).progress;
    CHECK(first.start_offset == 5);
    CHECK(share_write(world, 9, {first.share.token, 2, "later"}).error == ErrorCode::kNone);
    CHECK(share_write(world, 7, {first.share.token, 1, "delayed"}).error == ErrorCode::kNone);
    world.restart();
    CHECK(share_write(world, 9, {first.share.token, 2}).error == ErrorCode::kNone);
    CHECK(world.commit("", kShareResetEpoch, 2) == ErrorCode::kUnknownMemberId);
    share_beat(world, "m");
    const ShareProgress second = share_write(world, 100).progress;
    CHECK(second.start_offset == 9);
    CHECK(second.share.state == "later");
    CHECK(share_write(world, 11, {first.share.token, 3}).error == ErrorCode::kFencedStateEpoch);

    CHECK(world.commit("", kShareResetEpoch, 2) == ErrorCode::kUnknownMemberId);
    share_beat(world, "m", -1);
    CHECK(world.commit("", -1, 2) == ErrorCode::kGroupIdNotFound);
    CHECK(world.commit("", kShareResetEpoch, 2) == ErrorCode::kNone);
    CHECK(share_write(world, 11, {second.share.token, 1}).error == ErrorCode::kFencedStateEpoch);
    world.advance(seconds(30 * 86'400));
    share_beat(world, "m");
    const ShareProgress reset = share_write(world, 100).progress;
    CHECK(reset.start_offset == 2);
    CHECK(reset.share.state.empty());
}

TEST_CASE("a share group reads a partition that is added later from its start") {
    World world;
    share_beat(world, "m");
    world.restart();
    world.topics.topics[0].partition_count = 5;
    ++world.topics.changes;
    share_beat(world, "m");
    CHECK(share_write(world, 7, {}, 3).progress.start_offset == 7);
    CHECK(share_write(world, 7, {}, 4).progress.start_offset == 0);
}

TEST_CASE("consumers and share consumers cannot join each other's groups") {
    World shared;
    share_beat(shared, "m");
    share_beat(shared, "m", -1);
    CHECK(shared.joined(shared.join({})).error_code == ErrorCode::kInconsistentGroupProtocol);
    World classic;
    classic.leave({{start_group(classic, 1).front(), std::nullopt}});
    CHECK(share_beat(classic, "m").error_code == ErrorCode::kGroupIdNotFound);
    World restored;
    REQUIRE(restored.commit("", -1, 3) == ErrorCode::kNone);
    CHECK(share_beat(restored, "m").error_code == ErrorCode::kNone);
    CHECK(share_write(restored, 100).progress.start_offset == 3);
    CHECK(share_write(restored, 100, {}, 1).progress.start_offset == 0);
}

/// A Kafka Streams thread. Its one stateful subtopology reads "orders".
struct StreamsClient {
    using Request = protocol::StreamsGroupHeartbeatRequest;

    StreamsHeartbeatReply beat(World& world, bool loses_response = false) {
        Request request{.group_id = "g", .member_id = id, .member_epoch = epoch};
        if (epoch == 0) {
            request.process_id = process;
            request.rebalance_timeout_ms = 60'000;
            request.topology.emplace().subtopologies = {
                {.subtopology_id = "0",
                 .source_topics = {"orders"},
                 .state_changelog_topics = {{.name = changelog}}}};
        }
        request.active_tasks = {{{"0", active}}};
        request.standby_tasks = {{{"0", standby}}};
        auto reply = managed_call<StreamsHeartbeatReply>(
            world, StreamsHeartbeat{.caller = {}, .request = request});
        const auto& response = reply.response;
        if (loses_response) return reply;
        epoch = response.error_code == ErrorCode::kNone ? response.member_epoch : 0;
        const auto tasks_in = [](const auto& lists) {
            return !lists || lists->empty() ? std::vector<std::int32_t>()
                                            : lists->front().partitions;
        };
        active = tasks_in(response.active_tasks);
        standby = tasks_in(response.standby_tasks);
        return reply;
    }

    std::string id;
    std::string process = id;
    std::string changelog = "payments";
    std::int32_t epoch = 0;
    std::vector<std::int32_t> active = {};
    std::vector<std::int32_t> standby = {};
};

TEST_CASE("a streams group waits for its internal topics, and rejects another topology") {
    World world({.streams = {.initial_rebalance_delay = {}}});
    StreamsClient first{.id = "a", .changelog = "store"};
    const StreamsHeartbeatReply waiting = first.beat(world);
    CHECK(waiting.missing_topics.at(0).partitions == 4);
    CHECK(first.active.empty());
    // Only a heartbeat with the topology creates topics, so the member is made to send it again.
    CHECK(first.beat(world).missing_topics.empty());
    world.advance(seconds(5));
    CHECK(first.beat(world).response.error_code == ErrorCode::kFencedMemberEpoch);
    CHECK(first.beat(world).missing_topics.size() == 1);
    world.topics.topics.push_back({.id = {3, 3}, .name = "store", .partition_count = 4});
    ++world.topics.changes;
    CHECK(first.beat(world).response.status->empty());
    CHECK(first.active.size() == 4);
    StreamsClient other{.id = "b"};
    CHECK(other.beat(world).response.error_code == ErrorCode::kStreamsInvalidTopologyEpoch);
    CHECK(world.joined(world.join({})).error_code == ErrorCode::kInconsistentGroupProtocol);

    REQUIRE(world.commit("a", first.epoch, 7) == ErrorCode::kNone);
    world.advance(seconds(46));
    CHECK(start_group(world, 1).size() == 1);
    world.restart();
    CHECK(world.coordinator->counts().offsets == 1);
    CHECK(world.coordinator->counts().groups == 1);
}

TEST_CASE("a commit from before the loss of a task is rejected, and another old one is not") {
    World world({.streams = {.initial_rebalance_delay = {}}});
    StreamsClient first{.id = "a"};
    StreamsClient second{.id = "b"};
    first.beat(world);
    const std::int32_t alone = first.epoch;
    second.beat(world);
    first.beat(world);
    CHECK(second.beat(world).response.active_tasks->empty());
    CHECK(world.commit("a", alone, 1) == ErrorCode::kNone);
    first.beat(world);
    CHECK(world.commit("a", alone, 1) == ErrorCode::kStaleMemberEpoch);
    const std::int32_t shared = first.epoch;
    second.epoch = -1;
    second.beat(world);
    first.beat(world);
    REQUIRE(first.epoch > shared);
    CHECK(world.commit("a", shared, 1) == ErrorCode::kNone);
}

TEST_CASE("no task is ever active twice, whatever is lost, and the group converges") {
    for (std::uint64_t seed = 0; seed < 40; ++seed) {
        CAPTURE(seed);
        Random random(seed);
        World world({.streams = {.standby_count = 1}});
        std::vector<StreamsClient> clients = {{"a", "p"}, {"b", "p"}, {"c", "q"}, {"d", "r"}};
        const auto check_exclusive = [&] {
            std::set<std::int32_t> active;
            std::set<std::pair<std::string, std::int32_t>> hosted;
            for (const StreamsClient& client : clients) {
                for (const std::int32_t task : client.active) REQUIRE(active.insert(task).second);
                for (const auto* const role : {&client.active, &client.standby}) {
                    for (const std::int32_t task : *role) {
                        REQUIRE(hosted.emplace(client.process, task).second);
                    }
                }
            }
            return std::pair(active.size(), hosted.size());
        };
        for (int step = 0; step < 300; ++step) {
            StreamsClient& client = clients[random.below(clients.size())];
            const std::uint64_t choice = random.below(20);
            if (choice == 0) world.restart();
            if (choice == 1) client = {.id = client.id, .process = client.process, .epoch = -1};
            client.beat(world, choice == 2);
            client.epoch = std::max(client.epoch, 0);
            world.advance(milliseconds(100));
            check_exclusive();
        }
        for (std::size_t step = 0; step < 40; ++step) {
            clients[step % clients.size()].beat(world);
            world.advance(milliseconds(200));
        }
        CHECK(check_exclusive() == std::pair<std::size_t, std::size_t>(4, 8));
        CHECK(world.coordinator->outlines().at(0).state == "Stable");
    }
}

}  // namespace
}  // namespace dlog::coordination::test
