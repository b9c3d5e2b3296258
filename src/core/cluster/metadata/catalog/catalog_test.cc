#include <doctest/doctest.h>

#include <random>
#include <set>
#include <string>
#include <vector>

#include "base/ascii.h"
#include "metadata/catalog/changes.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/catalog/history.h"
#include "metadata/catalog/sweep.h"
#include "metadata/relation_names.h"
#include "metadata/snapshot.h"
#include "metadata/testing_cluster.h"
#include "metadata/topic_name.h"
#include "schema/dropped_limits.h"

namespace dlog::metadata {
namespace {

using protocol::ErrorCode;
using CatalogSettings = std::vector<std::pair<std::string, std::optional<std::string>>>;

constexpr std::int64_t kCatalogSecond = 1'000'000'000;
constexpr std::int64_t kCatalogDay = 86'400 * kCatalogSecond;

/// A cluster of one node, whose clock advances by a second with each request.
struct TestCatalog : TestCluster {
    BrokerRules rules{.node = NodeId(1), .at_start = kNothingSetForTests, .settings = {}};
    HybridTime now{kCatalogDay};
    Author author{.user = "User:ann host=here"};
    std::uint64_t ids = 0;

    explicit TestCatalog(std::vector<Record>* records = nullptr) {
        log = records;
        add_node(1);
    }
    HybridTime tick() { return now = now + kCatalogSecond; }
    TopicId next_id() { return {9, ++ids}; }
    const CatalogEntry& entry(TopicId id) const { return state.topic(id)->catalog; }
    TopicChange change(TopicId id, std::string name = {},
                       Visibility visibility = Visibility::kVisible) const {
        return {id, entry(id).current.version, visibility, std::move(name)};
    }

    Rejection hide(TopicId id, std::string name, CatalogSettings configs = {}) {
        return ask(CreateHidden{.topics = {{id, {.name = std::move(name), .configs = configs}}},
                                .author = author,
                                .creator = {NodeId(1), state.epoch_of(NodeId(1))},
                                .now = tick()},
                   defaults);
    }
    TopicId hidden(std::string name, CatalogSettings configs = {{"schema", "a BIGINT"}}) {
        const TopicId id = next_id();
        REQUIRE(hide(id, std::move(name), std::move(configs)).message == "");
        return id;
    }
    ErrorCode prepare(ChangeId id, std::vector<TopicChange> topics) {
        const auto reply = ask(
            Prepare{.id = id, .topics = std::move(topics), .author = author, .now = tick()}, rules);
        return reply ? ErrorCode::kNone : reply.error().code;
    }
    FinishReply finish(ChangeId id, bool commits) {
        return ask(Finish{.id = id, .commits = commits, .now = tick()});
    }
    HybridTime commit(std::vector<TopicChange> topics) {
        const ChangeId id = next_id();
        REQUIRE(prepare(id, std::move(topics)) == ErrorCode::kNone);
        return finish(id, true).value().time;
    }
    TopicId table(std::string name, CatalogSettings configs = {{"schema", "a BIGINT"}}) {
        const TopicId id = hidden(std::move(name), std::move(configs));
        commit({change(id)});
        return id;
    }
    HybridTime drop(TopicId id) { return commit({change(id, "", Visibility::kDropped)}); }
    ErrorCode kafka_create(std::string name, CatalogSettings configs = {}) {
        const auto reply = ask(
            CreateTopics{
                .topics = {{.name = name, .configs = configs}}, .author = author, .now = tick()},
            defaults, std::vector{next_id()});
        return reply[0].second ? ErrorCode::kNone : reply[0].second.error().code;
    }
    ErrorCode kafka_alter(std::string name, std::string setting, std::string value) {
        return ask(AlterConfigs{.resources = {{.name = name,
                                               .changes = {{.name = setting, .value = value}}}},
                                .author = author,
                                .now = tick()},
                   rules)[0]
            .code;
    }
    Swept sweep(std::int64_t bytes_max = INT64_MAX) {
        return ask(Sweep{.now = now, .bytes_max = bytes_max}, defaults).value();
    }
    /// Zero if no topic had the name.
    TopicId named(std::string_view name, HybridTime time) const {
        const TopicPtr topic = topic_at(state, name, time).value();
        return topic == nullptr ? TopicId{} : topic->id;
    }
};

TEST_CASE("a hidden name encodes the topic's id, and no request can take it") {
    TestCatalog catalog;
    const TopicId id{0xabc, 5};
    CHECK(hidden_topic_id(hidden_name(id)) == id);
    CHECK(!is_hidden_name("dlog-hidden-1"));
    CHECK(check_topic_name(hidden_name(id)).has_value());
    CHECK(catalog.kafka_create(hidden_name(id)) == ErrorCode::kInvalidTopicException);
    CHECK(catalog.kafka_create("D" + hidden_name(id).substr(1)) ==
          ErrorCode::kInvalidTopicException);
    const TopicId table = catalog.table("t");
    for (const std::string& name : {hidden_name(id), std::string("__audit"), std::string("a b")}) {
        CHECK(catalog.prepare(catalog.next_id(), {catalog.change(table, name)}) ==
              ErrorCode::kInvalidTopicException);
    }
}

TEST_CASE("a new topic is hidden until its change commits, and every request can be retried") {
    TestCatalog catalog;
    const TopicId id = catalog.hidden("t");
    CHECK(catalog.hide(id, "t").code == ErrorCode::kNone);
    CHECK(catalog.state.topics().size() == 1);
    CHECK(catalog.state.topic(id)->name == hidden_name(id));
    const ChangeId change = catalog.next_id();
    CHECK(catalog.prepare(change, {catalog.change(id)}) == ErrorCode::kNone);
    CHECK(catalog.prepare(change, {catalog.change(id)}) == ErrorCode::kNone);
    CHECK(catalog.state.topic("t") == nullptr);
    const FinishedChange outcome = catalog.finish(change, true).value();
    CHECK(catalog.finish(change, true).value() == outcome);
    CHECK(catalog.finish(change, false).value() == outcome);
    CHECK(catalog.entry(id).current ==
          Definition{.version = 1,
                     .time = outcome.time,
                     .name = "t",
                     .owner = "User:ann",
                     .descriptor = catalog.entry(id).current.descriptor});
    CHECK(catalog.state.topic(id)->descriptor().has_schema());
    CHECK(catalog.named("t", outcome.time) == id);
    CHECK(catalog.named("t", outcome.time - 1).is_zero());
    CHECK(catalog.ask(Purge{{id}}).code == kCatalogConflict);
}

TEST_CASE("a discarded change raises the versions, deletes its new topics and stays discarded") {
    TestCatalog catalog;
    const TopicId old = catalog.table("t");
    const TopicId fresh = catalog.hidden("t");
    const std::vector changes{catalog.change(old, "", Visibility::kDropped), catalog.change(fresh)};
    const ChangeId id = catalog.next_id();
    REQUIRE(catalog.prepare(id, changes) == ErrorCode::kNone);
    CHECK(catalog.ask(Purge{{fresh}}).code == kCatalogConflict);
    CHECK(!catalog.finish(id, false)->is_committed);
    CHECK(!catalog.finish(id, true)->is_committed);
    CHECK(catalog.state.topic(fresh) == nullptr);
    CHECK(catalog.state.topic("t")->id == old);
    CHECK(catalog.entry(old).current.version == 2);
    CHECK(catalog.entry(old).history.empty());
    CHECK(catalog.prepare(catalog.next_id(), {changes[0]}) == kCatalogConflict);

    const ChangeId delayed = catalog.next_id();
    CHECK(catalog.finish(delayed, true).error().code == ErrorCode::kInvalidTxnState);
    CHECK(!catalog.finish(delayed, false)->is_committed);
    CHECK(catalog.prepare(delayed, {catalog.change(old)}) == kCatalogConflict);
}

TEST_CASE("topics swap names in one change, and keep their first names and their history") {
    TestCatalog catalog;
    const TopicId a = catalog.table("a.1");
    const TopicId b = catalog.table("b");
    CHECK(catalog.prepare(catalog.next_id(), {catalog.change(a, "b")}) ==
          ErrorCode::kTopicAlreadyExists);
    CHECK(catalog.prepare(catalog.next_id(), {catalog.change(a, "c"), catalog.change(b, "c")}) ==
          ErrorCode::kTopicAlreadyExists);
    CHECK(catalog.prepare(catalog.next_id(), {catalog.change(b, "A.1")}) ==
          ErrorCode::kInvalidTopicException);
    const HybridTime time = catalog.commit({catalog.change(a, "b"), catalog.change(b, "a_1")});
    CHECK(catalog.state.topic("b")->id == a);
    CHECK(catalog.entry(a).first_name == "a.1");
    CHECK(catalog.named("b", time) == a);
    CHECK(catalog.named("b", time - 1) == b);
    CHECK(topic_at(catalog.state, a, time - 1).value()->name == "a.1");
    catalog.commit({catalog.change(a, "B")});
}

TEST_CASE("a dropped topic can be read at earlier times, and restored") {
    TestCatalog catalog;
    const TopicId first = catalog.table("t");
    const HybridTime dropped = catalog.drop(first);
    const TopicId second = catalog.table("t");
    CHECK(catalog.named("t", dropped - 1) == first);
    CHECK(catalog.named("t", dropped).is_zero());
    CHECK(catalog.named("t", catalog.now) == second);
    CHECK(catalog.state.topic(first)->catalog.current.visibility == Visibility::kDropped);
    CHECK(catalog.kafka_alter(hidden_name(first), "view", "SELECT 1") ==
          ErrorCode::kInvalidRequest);
    catalog.commit({catalog.change(second, "", Visibility::kDeleted), catalog.change(first)});
    CHECK(catalog.state.topic("t")->id == first);
    CHECK(catalog.state.topic(second) == nullptr);
    CHECK(catalog.named("t", dropped).is_zero());
}

TEST_CASE("a pending change excludes other changes of its topics and names") {
    TestCatalog catalog;
    const TopicId id = catalog.table("t");
    const TopicId other = catalog.table("other");
    REQUIRE(catalog.kafka_create("x") == ErrorCode::kNone);
    const ChangeId change = catalog.next_id();
    REQUIRE(catalog.prepare(change, {catalog.change(id, "u.v")}) == ErrorCode::kNone);
    CHECK(catalog.prepare(catalog.next_id(), {catalog.change(id)}) == kCatalogConflict);
    CHECK(catalog.prepare(catalog.next_id(), {catalog.change(other, "u.v")}) == kCatalogConflict);
    CHECK(catalog.kafka_create("U.V") == ErrorCode::kInvalidTopicException);
    CHECK(catalog.kafka_create("t") == ErrorCode::kTopicAlreadyExists);
    CHECK(catalog.kafka_alter("t", "retention.ms", "1") == kCatalogConflict);
    CHECK(catalog.ask(CreatePartitions{{{.name = "t", .count = 2}}}, catalog.defaults)[0]
              .second.code == kCatalogConflict);
    CHECK(catalog.ask(DeleteTopics{{{.name = "t"}}})[0].rejection.code == ErrorCode::kNone);
    CHECK(catalog.finish(change, true)->is_committed);
    CHECK(catalog.kafka_create("u.v") == ErrorCode::kNone);
}

TEST_CASE("Prepare validates settings as AlterConfigs does, and records authors and owners") {
    TestCatalog catalog;
    const TopicId id = catalog.table("t");
    TopicChange change = catalog.change(id);
    for (const auto& [name, value] : ConfigMap{{"schema", "a BIGINT PRIMARY KEY"},
                                               {"verification", "true"},
                                               {"no.such.setting", "1"}}) {
        change.settings = {{.name = name, .value = value}};
        CHECK(catalog.prepare(catalog.next_id(), {change}) == ErrorCode::kInvalidConfig);
    }
    change.settings = {{.name = "schema", .value = "a BIGINT DEFAULT 7"}};
    change.owner = "User:bob";
    const HybridTime time = catalog.commit({change});
    CHECK(catalog.state.topic(id)->descriptor().authors.contains("User:ann"));
    CHECK(catalog.entry(id).current.owner == "User:bob");
    CHECK(topic_at(catalog.state, id, time - 1).value()->spec().find("schema") == "a BIGINT");
}

TEST_CASE("start offsets never decrease, and a full disk purges the oldest records first") {
    TestCatalog catalog;
    const TopicId log = catalog.table("log");
    const TopicId dropped = catalog.table("dropped");
    CHECK(!purge_for_space(catalog.state, NodeId(1), {NodeId(1)}));
    for (const std::int64_t start : {10, 5}) {
        TopicChange change = catalog.change(log);
        change.start_offsets = {Offset(start)};
        catalog.commit({change});
    }
    catalog.drop(dropped);
    CHECK(catalog.entry(log).current.start_offset(0) == Offset(10));
    CHECK(catalog.entry(log).oldest().start_offset(0) == Offset(0));
    CHECK(!purge_for_space(catalog.state, NodeId(2), {NodeId(1), NodeId(2)}));
    CHECK(!purge_for_space(catalog.state, NodeId(1), {NodeId(2)}));
    catalog.ask(purge_for_space(catalog.state, NodeId(1), {NodeId(1)}).value());
    CHECK(catalog.entry(log).oldest().start_offset(0) == Offset(10));
    CHECK(catalog.state.topic(dropped) != nullptr);
    catalog.ask(purge_for_space(catalog.state, NodeId(1), {NodeId(1)}).value());
    CHECK(catalog.state.topic(dropped) == nullptr);
    CHECK(!purge_for_space(catalog.state, NodeId(1), {NodeId(1)}));
}

TEST_CASE("the start offsets of all definitions follow a log that has lost records") {
    TestCatalog catalog;
    const TopicId log = catalog.table("log");
    const auto truncate = [&](std::int64_t start) {
        TopicChange change = catalog.change(log);
        change.start_offsets = {Offset(start)};
        catalog.commit({change});
    };
    truncate(10);
    truncate(20);
    const std::int64_t version = catalog.entry(log).current.version;
    const LowerStarts request{
        log, version, {{PartitionId(0), Offset(4)}, {PartitionId(-1), Offset(0)}}};
    CHECK(catalog.ask(request).code == ErrorCode::kNone);
    CHECK(catalog.entry(log).current.version == version + 1);
    CHECK(catalog.entry(log).current.start_offset(0) == Offset(4));
    CHECK(catalog.entry(log).history.back().definition.start_offset(0) == Offset(4));
    truncate(8);
    // A delayed request must not undo a later TRUNCATE.
    CHECK(catalog.ask(request).code == kCatalogConflict);
    CHECK(catalog.entry(log).current.start_offset(0) == Offset(8));
}

TEST_CASE("AlterConfigs of a definition raises the version, at increasing times") {
    TestCatalog catalog;
    REQUIRE(catalog.kafka_create("t") == ErrorCode::kNone);
    const TopicId id = catalog.state.topic("t")->id;
    const HybridTime created = catalog.now;
    CHECK(catalog.entry(id).current.owner == "User:ann");
    catalog.kafka_alter("t", "retention.ms", "1000");
    CHECK(catalog.entry(id).current.version == 0);
    catalog.now = HybridTime(1);
    for (std::size_t i = 1; i <= kHistoryVersionsMax + 1; ++i) {
        catalog.kafka_alter("t", "schema", "c" + std::to_string(i) + " BIGINT");
    }
    CHECK(catalog.entry(id).history.size() == kHistoryVersionsMax);
    CHECK(topic_at(catalog.state, "t", created).error().oldest == created + 1);
    CHECK(topic_at(catalog.state, "t", created + 2).value()->spec().find("schema") == "c2 BIGINT");
    CHECK(catalog.commit({catalog.change(id)}) > catalog.entry(id).history.back().definition.time);
    for (char letter = 'a'; letter <= 'z'; ++letter) {
        catalog.kafka_alter("t", "view", std::string(30'000, letter));
    }
    CHECK(catalog.entry(id).history.size() <= kHistoryBytesMax / 30'000);
}

TEST_CASE("the sweep removes dropped topics and definitions after their history period") {
    TestCatalog catalog;
    const TopicId log = catalog.table("log");
    const TopicId brief = catalog.table("brief", {{"min.compaction.lag.ms", "60000"}});
    const TopicId forever =
        catalog.table("forever", {{"min.compaction.lag.ms", "9223372036854775807"}});
    CHECK(catalog.sweep().next == kHybridTimeMax);
    const HybridTime renamed = catalog.commit({catalog.change(log, "renamed")});
    catalog.drop(forever);
    const HybridTime dropped = catalog.drop(brief);
    CHECK(catalog.sweep().next == dropped + 60 * kCatalogSecond);
    catalog.now = dropped + 60 * kCatalogSecond;
    CHECK(catalog.sweep().next == renamed + 7 * kCatalogDay);
    CHECK(catalog.state.topic(brief) == nullptr);
    catalog.now = renamed + 7 * kCatalogDay;
    CHECK(catalog.sweep().next == kHybridTimeMax);
    CHECK(topic_at(catalog.state, "log", renamed - 1).error().oldest == renamed);
    CHECK(catalog.state.topic(forever) != nullptr);
}

TEST_CASE("one owner's dropped topics and history do not displace those of another") {
    TestCatalog catalog;
    const TopicId precious = catalog.table("precious");
    catalog.drop(precious);
    catalog.author.user = "User:tests";
    const TopicId table = catalog.table("table");
    const TopicId sequence = catalog.table("sequence");
    catalog.commit({catalog.change(table, "", Visibility::kDropped),
                    catalog.change(sequence, "", Visibility::kDropped)});
    for (std::size_t i = 3; i < schema::kDroppedTopicsMax; ++i) catalog.drop(catalog.table("t"));
    CHECK(catalog.sweep().deleted_topics == 0);
    catalog.drop(catalog.table("t"));
    CHECK(catalog.sweep().deleted_topics == 2);
    CHECK(catalog.state.topic(sequence) == nullptr);

    const TopicId view = catalog.table("view", {});
    for (char letter = 'a'; letter <= 'h'; ++letter) {
        catalog.kafka_alter("view", "view", std::string(30'000, letter));
    }
    CHECK(catalog.sweep(100'000).expired_versions > 0);
    CHECK(catalog.entry(view).history.size() == 3);
    CHECK(catalog.entry(precious).history.size() == 1);
}

TEST_CASE("a DROP beyond the limits is kept until the next one, and displaces no other owner") {
    TestCatalog catalog;
    const TopicId precious = catalog.table("precious");
    catalog.drop(precious);
    catalog.author.user = "User:tests";
    std::vector<TopicChange> all;
    for (std::size_t i = 0; i <= schema::kDroppedTopicsMax; ++i) {
        const TopicId id = catalog.table("t" + std::to_string(i));
        all.push_back(catalog.change(id, "", Visibility::kDropped));
    }
    catalog.commit(all);
    CHECK(catalog.sweep().deleted_topics == 0);
    catalog.drop(catalog.table("next"));
    CHECK(catalog.sweep().deleted_topics == all.size());
    CHECK(catalog.state.topic(precious) != nullptr);
}

TEST_CASE("the sweep deletes the new topics of an ended process, unless they are pending") {
    TestCatalog catalog;
    const TopicId abandoned = catalog.hidden("a");
    const TopicId pending = catalog.hidden("b");
    REQUIRE(catalog.prepare(catalog.next_id(), {catalog.change(pending)}) == ErrorCode::kNone);
    CHECK(catalog.sweep().creators == std::set{NodeId(1)});
    SUBCASE("restarted") {
        catalog.add_node(1);
        catalog.sweep();
    }
    SUBCASE("unreachable") {
        REQUIRE(catalog.ask(Sweep{.now = catalog.now, .lost_nodes = {NodeId(1)}}, catalog.defaults)
                    .has_value());
    }
    SUBCASE("forgotten") {
        catalog.now = catalog.now + kCatalogDay;
        catalog.sweep();
    }
    CHECK(catalog.state.topic(abandoned) == nullptr);
    CHECK(catalog.state.topic(pending) != nullptr);
}

TEST_CASE("a new mirror topic outlives the node that created it") {
    TestCatalog catalog;
    const TopicId id = catalog.hidden("a", {{"mirror.source", "mirror:east/id"}});
    catalog.add_node(1);
    catalog.now = catalog.now + 2 * kCatalogDay;
    catalog.sweep();
    CHECK(catalog.state.topic(id) != nullptr);
    catalog.now = catalog.now + 30 * kCatalogDay;
    catalog.sweep();
    CHECK(catalog.state.topic(id) == nullptr);
}

TEST_CASE("only a mirror's journal can have the name of one") {
    TestCatalog catalog;
    const CatalogSettings journal = {{"mirror.source", "journal:east"}};
    CHECK(catalog.kafka_create("__mirror.east.1") == ErrorCode::kInvalidConfig);
    const TopicId other = catalog.table("t", journal);
    CHECK(catalog.prepare(catalog.next_id(), {catalog.change(other, "__mirror.east.1")}) ==
          ErrorCode::kInvalidTopicException);
    CHECK(catalog.kafka_create("__mirror.east.1", journal) == ErrorCode::kNone);
}

TEST_CASE("full metadata rejects a change that grows, but not a DROP") {
    TestCatalog catalog;
    const TopicId id = catalog.table("t");
    const auto fits = [&](TopicChange change) {
        const auto decision = decide(
            catalog.state, Prepare{.id = catalog.next_id(), .topics = {change}}, catalog.rules);
        REQUIRE(decision.reply.has_value());
        return check_growth(catalog.state, decision.records, 1).has_value();
    };
    TopicChange grows = catalog.change(id);
    grows.settings = {{.name = "schema", .value = "a BIGINT, b BIGINT"}};
    CHECK(!fits(grows));
    CHECK(fits(catalog.change(id, "", Visibility::kDropped)));
}

/// Issues random requests of every kind, on few names, so that they often concern the same topic.
struct RandomCatalog : TestCatalog {
    std::mt19937_64 random;

    RandomCatalog(std::vector<Record>* records, std::uint64_t seed)
        : TestCatalog(records), random(seed) {}
    std::size_t below(std::size_t count) { return random() % count; }
    std::string any_name() {
        static const std::vector<std::string> kNames = {"a", "A", "b", "c.d", "C.d", "e"};
        return kNames[below(kNames.size())];
    }
    CatalogSettings any_configs() {
        return below(2) == 0 ? CatalogSettings{} : CatalogSettings{{"schema", "a BIGINT"}};
    }
    void prepare_some() {
        std::vector<TopicChange> changes;
        for (const auto& [name, topic] : state.topics()) {
            if (below(state.topics().size()) >= 2) continue;
            const Visibility visibility = below(4) != 0   ? Visibility::kVisible
                                          : below(3) != 0 ? Visibility::kDropped
                                                          : Visibility::kDeleted;
            TopicChange one = change(topic->id, below(2) == 0 ? any_name() : "", visibility);
            if (below(4) == 0) one.settings = {{.name = "schema", .value = "b BIGINT"}};
            if (below(4) == 0) one.settings = {{.name = "cleanup.policy", .value = "compact"}};
            if (below(4) == 0) one.start_offsets = {Offset(static_cast<std::int64_t>(below(9)))};
            changes.push_back(std::move(one));
        }
        prepare(next_id(), std::move(changes));
    }
    void finish_one() {
        if (state.pending_changes().empty()) return;
        const auto index = static_cast<std::ptrdiff_t>(below(state.pending_changes().size()));
        const PendingChangePtr pending = std::next(state.pending_changes().begin(), index)->second;
        const bool commits = below(4) != 0;
        REQUIRE(finish(pending->id, commits).value().is_committed == commits);
        for (const auto& [id, next] : pending->topics) {
            const TopicPtr topic = state.topic(id);
            if (topic == nullptr) continue;
            REQUIRE(topic->catalog.current.version == next.definition.version);
            if (commits) REQUIRE(topic->configs == next.configs);
        }
    }
    void step() {
        const std::size_t kind = below(20);
        if (kind < 6) return prepare_some();
        if (kind < 12) return finish_one();
        if (kind < 14) hide(next_id(), any_name(), any_configs());
        if (kind == 14) kafka_create(any_name(), any_configs());
        if (kind == 15) kafka_alter(any_name(), "schema", "c" + std::to_string(ids) + " BIGINT");
        if (kind == 16) ask(DeleteTopics{{{.name = any_name()}}});
        if (kind == 17) sweep(2000);
        if (kind == 18) now = now + kCatalogDay / 2;
    }
};

void check_catalog_invariants(const State& state) {
    for (const auto& [name, topic] : state.topics()) {
        const CatalogEntry& entry = topic->catalog;
        REQUIRE(state.topic(topic->id) == topic);
        REQUIRE(name == (entry.is_hidden() ? hidden_name(topic->id) : entry.current.name));
        REQUIRE(entry.current.visibility != Visibility::kDeleted);
        REQUIRE(entry.is_pending() == state.pending_changes().contains(entry.pending));
        for (const auto& [other, unused] : state.topics()) {
            if (other != name && equal_ignoring_case(other, name)) {
                REQUIRE(!is_relation(topic->descriptor()));
            }
        }
        const Definition* later = &entry.current;
        for (auto at = entry.history.rbegin(); at != entry.history.rend(); ++at) {
            const Definition& earlier = at->definition;
            REQUIRE((earlier.time < later->time && earlier.version < later->version));
            if (earlier.visibility == Visibility::kVisible) {
                REQUIRE(topic_at(state, earlier.name, later->time - 1).value()->id == topic->id);
            }
            later = &earlier;
        }
    }
}

void check_same_catalog(const State& state, const std::vector<Record>& records) {
    State copy;
    for (const Record& record : records) {
        copy.apply(decode_record(encode_record(record).value().view()).value());
    }
    REQUIRE(copy.topics().size() == state.topics().size());
    for (const auto& [name, topic] : state.topics()) REQUIRE(*copy.topic(name) == *topic);
    REQUIRE(std::ranges::equal(copy.finished_changes(), state.finished_changes()));
    REQUIRE(copy.pending_changes().size() == state.pending_changes().size());
    for (const auto& [id, change] : state.pending_changes()) {
        REQUIRE(*copy.pending_changes().find(id)->second == *change);
    }
    for (const char* const name : {"a", "A", "b", "c.d", "e"}) {
        REQUIRE(copy.is_reserved(name) == state.is_reserved(name));
    }
}

TEST_CASE("under random requests a prepared change applies, and replay and snapshot agree") {
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
        CAPTURE(seed);
        std::vector<Record> log;
        RandomCatalog catalog(&log, seed);
        for (int round = 0; round < 10; ++round) {
            const Image image = catalog.state.image();
            const std::vector<Record> before = snapshot_records(*image);
            for (int i = 0; i < 30; ++i) {
                catalog.step();
                check_catalog_invariants(catalog.state);
            }
            check_same_catalog(*image, before);
        }
        check_same_catalog(catalog.state, log);
        CHECK(catalog.state.finished_changes().size() > 10);
    }
}

}  // namespace
}  // namespace dlog::metadata
