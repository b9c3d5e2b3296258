#include "metadata/snapshot.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/random.h"
#include "metadata/acls.h"
#include "metadata/alter_configs.h"
#include "metadata/client_quotas.h"
#include "metadata/features.h"
#include "metadata/log_replayer.h"
#include "metadata/placement.h"
#include "metadata/reassignment.h"
#include "metadata/scram_users.h"
#include "metadata/testing_cluster.h"

namespace dlog::metadata {
namespace {

using protocol::ErrorCode;

/// Random requests, most of which are accepted.
class History {
  public:
    explicit History(std::uint64_t seed) : random_(seed) {}

    TestCluster cluster;

    void step() {
        switch (random_.below(10)) {
            case 0:
            case 1:
                return void(cluster.add_node(any(8), "rack" + std::to_string(random_.below(3)),
                                             static_cast<std::int16_t>(random_.below(3))));
            case 2:
                return change_node();
            case 3:
            case 4:
                return void(cluster.create({.name = topic(),
                                            .partition_count = any(3),
                                            .replication_factor = static_cast<std::int16_t>(any(3)),
                                            .configs = {{"retention.ms", "1000"}}}));
            case 5:
                if (random_.chance(1, 3)) {
                    (void)cluster.ask(DeleteTopics{{{.name = topic()}}});
                } else {
                    (void)cluster.ask(CreatePartitions{{{.name = topic(), .count = any(6)}}},
                                      cluster.defaults);
                }
                return;
            case 6:
            case 7:
                return move();
            case 8:
                return finish();
            default:
                return set();
        }
    }

  private:
    std::int32_t any(std::int32_t last) {
        return static_cast<std::int32_t>(random_.between(1, last));
    }
    std::string topic() { return (random_.chance(1, 2) ? "a." : "a_") + std::to_string(any(3)); }
    void change_node() {
        const NodeId node(any(8));
        switch (random_.below(4)) {
            case 0:
                return void(cluster.ask(DrainNode{node}));
            case 1:
                return void(cluster.ask(ResumeNode{node}));
            case 2:
                return void(cluster.ask(RemoveNode{node}));
            default:
                return void(cluster.ask(UpgradeFeature{static_cast<std::int16_t>(any(3))}));
        }
    }
    void move() {
        Reassignment asked{
            .topic = topic(), .partition = any(3) - 1, .replicas = std::vector<NodeId>{}};
        if (random_.chance(1, 4)) {
            asked.replicas.reset();
        } else {
            const std::int32_t first = any(8);
            for (std::int32_t i = 0; i < any(3); ++i) {
                asked.replicas->emplace_back((first + i) % 8 + 1);
            }
        }
        (void)cluster.ask(AlterPartitionReassignments{{std::move(asked)}});
    }
    /// Finishes some of the ongoing reassignments.
    void finish() {
        const Image now = cluster.state.image();
        for (const auto& [name, topic] : now->topics()) {
            for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
                if (random_.chance(1, 3)) finish(*topic, i);
            }
        }
    }
    void finish(const TopicState& topic, std::size_t number) {
        const PartitionState& partition = topic.partitions[number];
        const Rejection rejection =
            cluster.ask(FinishReassignment{.topic = topic.id,
                                           .partition = static_cast<std::int32_t>(number),
                                           .replicas = partition.wanted(),
                                           .revision = partition.revision});
        CHECK(rejection.code == ErrorCode::kNone);
        if (partition.is_moving()) ++finished;
    }
    void set() {
        (void)cluster.ask(AllocateProducerIds{.node = NodeId(1), .count = any(9)});
        std::optional<std::string> value;
        if (random_.chance(2, 3)) value = std::to_string(any(100));
        BrokerConfigRecord broker;
        broker.node_id = any(3) - 2;
        broker.name = "setting" + std::to_string(any(2));
        broker.value = value;
        GroupConfigRecord group;
        group.group_id = "group" + std::to_string(any(2));
        group.name = "setting" + std::to_string(any(2));
        group.value = value;
        QuotaEntity entity{{QuotaEntityType::kUser, std::nullopt}};
        if (random_.chance(1, 2)) entity[QuotaEntityType::kClientId] = "c" + std::to_string(any(2));
        const std::optional<double> quota =
            value ? std::optional(static_cast<double>(any(5))) : std::nullopt;
        cluster.apply({broker, group, quota_record(entity, std::string(kProducerByteRate), quota)});
        set_access();
    }
    void set_access() {
        const std::string principal = random_.chance(1, 2) ? "User:ann" : "Role:r1";
        const access::Rule rule{.resource_name = topic(),
                                .principal = principal,
                                .host = random_.chance(1, 2) ? "*" : "10.0.0.1"};
        cluster.apply({acl_record(rule, random_.chance(1, 3))});
        RoleRecord role;
        role.role = "r" + std::to_string(any(2));
        role.is_removed = random_.chance(1, 4);
        RoleMemberRecord member;
        member.role = "r" + std::to_string(any(2));
        member.member = "User:u" + std::to_string(any(2));
        member.is_removed = random_.chance(1, 3);
        ScramCredentialRecord user = credential_record(
            "u" + std::to_string(any(2)), static_cast<sasl::ScramMechanism>(any(2)),
            {.salt = {1}, .stored_key = {0xff}, .iterations = 5000});
        user.is_removed = random_.chance(1, 3);
        SecretRecord secret;
        secret.secret = "secret" + std::to_string(any(9));
        DelegationTokenRecord token;
        token.token_id = "t" + std::to_string(any(3));
        token.renewers = {"User:u" + std::to_string(any(2))};
        token.ends_ms = any(9);
        token.is_removed = random_.chance(1, 3);
        LogKeyRecord key;
        key.number = any(5);
        key.seed = "seed" + std::to_string(any(9));
        key.note = "note" + std::to_string(any(9));
        AdoptedKeyRecord adopted;
        adopted.cluster_id = "cluster" + std::to_string(key.number);
        adopted.first_key = "first";
        adopted.seed = key.seed;
        adopted.notes = {key.note};
        cluster.apply({role, member, user, secret, token, key, adopted});
    }

    Random random_;

  public:
    std::size_t finished = 0;
};

std::vector<std::pair<QuotaEntity, QuotaValues>> quotas_of(const State& state) {
    if (state.client_quotas() == nullptr) return {};
    return state.client_quotas()->matching({});
}

std::map<std::string, std::set<std::string>> roles_of(const State& state) {
    std::map<std::string, std::set<std::string>> roles;
    state.rules().roles().visit_all([&](std::string_view role, const access::NameSet& members) {
        auto& names = roles[std::string(role)];
        return members.visit_all([&](std::string_view member, std::monostate) {
            names.emplace(member);
            return true;
        });
    });
    return roles;
}

std::map<std::string, ScramCredentials> users_of(const State& state) {
    std::map<std::string, ScramCredentials> users;
    state.scram_users().visit_all([&](std::string_view user, const ScramCredentials& credentials) {
        users.emplace(user, credentials);
        return true;
    });
    return users;
}

std::map<std::string, DelegationToken> tokens_of(const State& state) {
    std::map<std::string, DelegationToken> tokens;
    state.delegation_tokens().visit_all([&](std::string_view id, const DelegationToken& token) {
        tokens.emplace(id, token);
        return true;
    });
    return tokens;
}

void check_equal(const State& a, const State& b) {
    CHECK(a.secret() == b.secret());
    CHECK((a.log_keys() == nullptr) == (b.log_keys() == nullptr));
    if (a.log_keys() != nullptr && b.log_keys() != nullptr) CHECK(*a.log_keys() == *b.log_keys());
    CHECK(std::ranges::equal(a.adopted_keys(), b.adopted_keys(), [](auto& one, auto& other) {
        return one.first == other.first && *one.second == *other.second;
    }));
    CHECK(tokens_of(a) == tokens_of(b));
    CHECK(a.rules().matching({}) == b.rules().matching({}));
    CHECK(roles_of(a) == roles_of(b));
    CHECK(users_of(a) == users_of(b));
    CHECK(a.cluster_id() == b.cluster_id());
    CHECK(a.feature_level() == b.feature_level());
    CHECK(a.next_producer_id() == b.next_producer_id());
    CHECK(a.partition_count() == b.partition_count());
    CHECK(a.nodes() == b.nodes());
    CHECK(a.membership() == b.membership());
    CHECK(a.all_broker_configs() == b.all_broker_configs());
    CHECK(std::ranges::equal(a.all_group_configs(), b.all_group_configs()));
    CHECK(quotas_of(a) == quotas_of(b));
    for (std::int32_t id = 0; id <= 9; ++id) CHECK(a.load_of(NodeId(id)) == b.load_of(NodeId(id)));
    REQUIRE(a.topics().size() == b.topics().size());
    for (const auto& [name, topic] : a.topics()) {
        const TopicPtr other = b.topic(name);
        REQUIRE(other != nullptr);
        CHECK(*topic == *other);
        CHECK(b.topic(topic->id) == other);
    }
}

TEST_CASE("a snapshot, written and read, folds to the same state, and goes on in the same way") {
    std::size_t moving = 0;
    std::size_t finished = 0;
    std::size_t removed = 0;
    std::size_t members = 0;
    std::size_t users = 0;
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
        History history(seed);
        const std::uint64_t steps = seed % 200;
        for (std::uint64_t i = 0; i < steps; ++i) history.step();
        const State& state = history.cluster.state;
        // The result does not depend on the previous state.
        TestCluster copy;
        copy.add_nodes(1, 9);
        CHECK(copy.create("old", 2, 1).code == ErrorCode::kNone);
        for (const Record& record : snapshot_records(state)) {
            const auto bytes = encode_record(record);
            REQUIRE(bytes.has_value());
            const auto back = decode_record(bytes->view());
            REQUIRE(back.has_value());
            copy.state.apply(*back);
        }
        check_equal(state, copy.state);
        CHECK(snapshot_records(copy.state) == snapshot_records(state));
        CHECK(copy.state.founding_changes() == state.founding_changes());
        Placer here(state, 0);
        Placer there(copy.state, 0);
        for (std::size_t factor = 1; factor <= std::min<std::size_t>(3, here.node_count());
             ++factor) {
            CHECK(here.copysets(factor) == there.copysets(factor));
            CHECK(here.place(factor) == there.place(factor));
        }
        for (const auto& [name, topic] : state.topics()) {
            for (const PartitionState& partition : topic->partitions) {
                moving += partition.is_moving() ? 1U : 0U;
            }
        }
        finished += history.finished;
        for (const auto& [role, names] : roles_of(state)) members += names.size();
        users += users_of(state).size();
        for (const MembershipChange& change : state.membership()) {
            removed += state.nodes().contains(change.node) ? 0U : 1U;
        }
    }
    // Check that the histories covered the cases that are hard for snapshots.
    CHECK(moving > 20);
    CHECK(finished > 20);
    CHECK(removed > 20);
    CHECK(members > 20);
    CHECK(users > 20);
}

TEST_CASE("a snapshot of nothing is nothing") {
    CHECK(snapshot_records(State()) == std::vector{Record(SnapshotRecord{})});
}

/// The metadata log of one history, with snapshots in it.
struct Log {
    std::vector<Record> records;
    std::vector<std::size_t> snapshots;

    explicit Log(std::uint64_t seed) {
        History history(seed);
        Random random(seed);
        history.cluster.log = &records;
        for (int i = 0; i < 150; ++i) {
            history.step();
            if (!random.chance(1, 40)) continue;
            snapshots.push_back(records.size());
            for (Record& record : snapshot_records(history.cluster.state)) {
                records.push_back(std::move(record));
            }
        }
    }
    /// Replays up to `end`, and returns the names of the deleted topics.
    std::set<std::string> fold(LogReplayer& into, std::size_t from, std::size_t end) const {
        std::set<std::string> deleted;
        for (std::size_t at = from; at < end; ++at) {
            const auto folded = into.fold(records[at], Offset(static_cast<std::int64_t>(at)), 10);
            for (const TopicPtr& topic : folded.deleted) deleted.insert(topic->name);
        }
        return deleted;
    }
};

TEST_CASE("whoever missed records that went knows all again from the next snapshot on") {
    std::size_t deleted = 0;
    for (std::uint64_t seed = 1; seed <= 100; ++seed) {
        const Log log(seed);
        LogReplayer whole;
        (void)log.fold(whole, 0, log.records.size());
        REQUIRE(whole.is_whole());
        if (log.snapshots.empty()) continue;
        CHECK(whole.snapshot_at().value == static_cast<std::int64_t>(log.snapshots.back()));
        Random random(seed);
        const std::size_t read = random.below(log.snapshots.back());
        const std::size_t next = read + random.below(log.snapshots.back() - read + 1);
        LogReplayer late;
        (void)log.fold(late, 0, read);
        late.skip();
        const Image before = late.image();
        const auto gone = log.fold(late, next, log.records.size());
        REQUIRE(late.is_whole());
        check_equal(whole.state(), late.state());
        for (const auto& [name, topic] : before->topics()) {
            if (late.state().topic(topic->id) != nullptr) continue;
            CHECK(gone.contains(name));
            ++deleted;
        }
    }
    CHECK(deleted > 10);
}

TEST_CASE("a snapshot is due when enough has come since the last") {
    LogReplayer fold;
    (void)fold.fold(FeatureLevelRecord{.level = kFirstFeatureLevel}, Offset(1), 200);
    CHECK(fold.is_snapshot_due(199));
    CHECK(!fold.is_snapshot_due(200));
    std::int64_t at = 2;
    for (const Record& record : snapshot_records(fold.state())) {
        (void)fold.fold(record, Offset(at++), 100);
    }
    CHECK(!fold.is_snapshot_due(1));
}

TEST_CASE("a snapshot shows that compaction was turned on and off again") {
    State state;
    TopicRecord topic;
    topic.name = "t";
    topic.topic_id = TopicId{1, 2};
    state.apply(topic);
    const auto toggle = [&](auto record, const char* name) {
        record.name = name;
        for (const char* policy : {"compact", "delete"}) {
            record.value = policy;
            state.apply(record);
        }
    };
    SUBCASE("for the topic") {
        TopicConfigRecord record;
        record.topic_id = topic.topic_id;
        toggle(record, "cleanup.policy");
    }
    SUBCASE("as the default") {
        toggle(BrokerConfigRecord(), "log.cleanup.policy");
    }
    State loaded;
    for (const Record& record : snapshot_records(state)) loaded.apply(record);
    CHECK(loaded.topic(topic.topic_id)->cleanup_generation > 0);
    CHECK((*loaded.topic(topic.topic_id) == *state.topic(topic.topic_id)));
}

}  // namespace
}  // namespace dlog::metadata
