// Copies from a single node to a cluster of three, with whole nodes in the simulator.
#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/testing_environment.h"
#include "broker/testing_node.h"
#include "client/admin/admin.h"
#include "client/admin/forget_keys.h"
#include "client/admin/transaction_admin.h"
#include "client/copies.h"
#include "client/proofs.h"
#include "daemon/built_features.h"
#include "merkle/consistency_proof.h"
#include "merkle/key_chain.h"
#include "merkle/receipt.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/export_secrets.h"
#include "protocol/messages/import_secrets.h"
#include "protocol/messages/rotate_log_key.h"
#include "sim/run_task.h"
#include "transfer/cluster_state.h"
#include "transfer/describe_configs.h"
#include "transfer/group_offsets.h"
#include "transfer/keyrings.h"
#include "transfer/merkle_trees.h"
#include "transfer/topics.h"
#include "transfer/tree_calls.h"

namespace dlog::transfer {
namespace {

using broker::testing::NodeProgram;
using client::Cluster;
using port::Task;
using protocol::ErrorCode;
using Pairs = std::vector<std::pair<std::string, std::string>>;

const std::string kSource = "site a";

/// DLOG_SEED gives the simulator another order of events.
std::uint64_t seed() {
    return number_from_environment("DLOG_SEED", 7);
}

template <class T>
Task<void> store(Task<T> task, std::optional<T>* result) {
    result->emplace(co_await std::move(task));
}

/// Sends the request to the leader of the topic's first partition, until the response satisfies
/// `is_done`.
template <class Request, class IsDone>
Task<Result<client::RawResponse<typename Request::Response>>> ask_leader(Cluster* cluster,
                                                                         std::string topic,
                                                                         Request request,
                                                                         IsDone is_done) {
    const Instant deadline = cluster->default_deadline();
    do {
        cluster->forget_topic(topic);
        const auto info = co_await cluster->topic(topic, false, deadline);
        if (!info) continue;
        const auto connection = co_await cluster->connection_to((*info)->partitions[0].leader);
        if (!connection) continue;
        auto answer =
            co_await (*connection)->call(request, {.deadline = deadline, .version_max = 12});
        if (answer && is_done(answer->message)) co_return answer;
    } while (co_await cluster->wait(milliseconds(100), deadline));
    co_return refused("no leader of " + topic + " has answered");
}

Buffer keyed_batch(const Pairs& pairs, record::BatchSpec spec = {}) {
    record::BatchBuilder builder(spec);
    for (const auto& [key, value] : pairs) {
        builder.append(Timestamp{1'000}, as_bytes(key), as_bytes(value));
    }
    return builder.build().value();
}

/// Node a is the source, and nodes n1 to n3 are the target. Clients are anonymous.
struct Sites {
    explicit Sites(bool are_super = true) : world(seed()), user(world.add_host("user")) {
        boot("a", 1, {}, are_super);
        std::map<NodeId, port::Endpoint> peers;
        for (int i = 1; i <= 3; ++i) peers[NodeId(i)] = {"n" + std::to_string(i), 9190};
        for (const auto& [id, peer] : peers) boot(peer.host, id.value, peers, are_super);
        await_start();
    }
    void await_start() {
        const bool is_ready = world.run_until(
            [&] {
                return std::ranges::all_of(hosts, [](sim::Host* host) {
                    const auto* const program = static_cast<NodeProgram*>(host->program());
                    return program != nullptr && program->has_started;
                });
            },
            seconds(30));
        REQUIRE_MESSAGE(is_ready, world.last_lines(20));
    }
    ~Sites() {
        for (Cluster* const cluster : {&source, &copier, &target}) cluster->close();
        world.run_for(milliseconds(10));
    }

    void boot(const std::string& name, int id, const std::map<NodeId, port::Endpoint>& peers,
              bool are_super) {
        node::NodeConfig config;
        config.node_id = NodeId(id);
        config.listeners = {{.listen = {"0.0.0.0", 9092}, .advertised = {name, 9092}}};
        config.data_dir = "data";
        for (const auto& [node, peer] : peers) config.cluster_nodes[node] = peer;
        config.offsets_topic_partitions = 1;
        config.offsets_topic_replication_factor = peers.empty() ? 1 : 3;
        config.cleaner_backoff = milliseconds(200);
        if (are_super) config.access.super_users.emplace_back();
        hosts.push_back(&world.add_host(name, 2));
        hosts.back()->boot(
            [config](sim::Host& booted) { return std::make_unique<NodeProgram>(booted, config); });
    }

    template <class T>
    T outcome(Task<T> task) {
        std::optional<T> result;
        const bool has_ended = sim::run_task(world, user.ports(), store(std::move(task), &result));
        REQUIRE_MESSAGE(has_ended, world.last_lines(20));
        return *std::move(result);
    }
    template <class T>
    T must(Task<Result<T>> task) {
        Result<T> result = outcome(std::move(task));
        if (!result) FAIL(result.error().text(), "\n", world.last_lines(20));
        if constexpr (!std::is_void_v<T>) return *std::move(result);
    }
    [[nodiscard]] Instant soon() const { return source.default_deadline(); }

    /// Creates the topic "t" at the source.
    void create(Pairs settings) {
        settings.emplace_back("retention.ms", "-1");
        const client::NewTopic topic{.name = "t", .partition_count = 1, .configs = settings};
        REQUIRE(must(client::create_topics(source, {topic}, soon())).at(0).result);
    }
    /// The definition for a copy with three replicas.
    TopicDefinition definition() {
        TopicDefinition found = must(read_definitions(source, {"t"}, soon())).at(0);
        found.replication_factor = 3;
        return found;
    }

    void put(Cluster& cluster, const Pairs& pairs, ErrorCode expected = ErrorCode::kNone) {
        const Buffer batch = keyed_batch(pairs);
        const auto code_of = [](const protocol::ProduceResponse& response) {
            return response.responses.at(0).partition_responses.at(0).error_code;
        };
        const auto is_done = [&](const auto& response) {
            return !protocol::is_retriable(code_of(response));
        };
        const auto request = broker::testing::produce_request("t", 0, batch);
        REQUIRE(code_of(must(ask_leader(&cluster, "t", request, is_done)).message) == expected);
    }
    Offset offset_of(Cluster& cluster, const std::string& topic, Timestamp time) {
        return must(client::list_offsets(cluster, topic, {0}, time, soon())).at(0).offset;
    }
    /// The batches from the start of the log, or from `from`, to its end.
    Buffer fetch(Cluster& cluster, const std::string& topic, Offset from = Offset(0)) {
        from = std::max(from, offset_of(cluster, topic, client::kEarliestOffset));
        std::vector<std::uint8_t> bytes;
        const auto is_done = [](const protocol::FetchResponse& response) {
            return response.responses.at(0).partitions.at(0).error_code == ErrorCode::kNone;
        };
        for (const Offset end = offset_of(cluster, topic, client::kLatestOffset); from < end;) {
            const auto request = broker::testing::fetch_request(topic, 0, from.value);
            const auto answer = must(ask_leader(&cluster, topic, request, is_done));
            record::BatchSplitter batches(answer->responses[0].partitions[0].records.view());
            while (const auto batch = batches.next().value()) {
                bytes.insert(bytes.end(), batch->bytes.begin(), batch->bytes.end());
                from = batch->header.next_offset();
            }
        }
        return Buffer::copy_of(bytes);
    }
    /// The records as "key=value ".
    std::string read(Cluster& cluster, const std::string& topic = "t") {
        const Buffer bytes = fetch(cluster, topic);
        std::string found;
        record::ReaderScratch scratch;
        record::BatchSplitter batches(bytes.view());
        while (const auto batch = batches.next().value()) {
            auto reader = record::BatchReader::open(batch->bytes, scratch);
            for (record::Record one; !batch->header.is_control() && reader->next(one).value();) {
                found.append(as_text(one.key.value_or(ByteView()))).append("=");
                found.append(one.value ? as_text(*one.value) : "null").append(" ");
            }
        }
        return found;
    }
    /// Appends to the copy what it lacks of "t".
    void copy_records(const std::string& topic = "t") {
        client::CopyAppend append{.topic = topic, .source = kSource};
        append.from = must(client::append_copy(target, append, soon())).end;
        append.to = offset_of(source, "t", client::kLatestOffset);
        append.start = offset_of(source, "t", client::kEarliestOffset);
        append.batches = fetch(copier, "t", append.from);
        CHECK(must(client::append_copy(target, append, soon())).end == append.to);
    }
    /// Lets a change propagate to all nodes of the target.
    void settle() { world.run_for(milliseconds(200)); }
    /// All nodes of the target lose power and restart.
    void cut_power() {
        for (sim::Host* const host : std::span(hosts).subspan(1)) world.crash(*host);
        world.run_for(milliseconds(10));
        for (sim::Host* const host : std::span(hosts).subspan(1)) world.restart(*host);
        await_start();
        // The simulator does not reset the connections of a host that has lost power.
        const client::ClusterConfig config = target.config();
        target.close();
        world.run_for(seconds(3));
        std::destroy_at(&target);
        std::construct_at(&target, user.ports(), config);
    }
    void kill_leader() {
        target.forget_topic("t");
        const NodeId leader = must(target.topic("t", false, soon()))->partitions[0].leader;
        world.kill(*hosts.at(static_cast<std::size_t>(leader.value)));
        world.run_for(seconds(3));
    }

    sim::World world;
    sim::Host& user;
    std::vector<sim::Host*> hosts;
    Cluster source{user.ports(), {.bootstrap = {{"a", 9092}}}};
    Cluster copier{
        user.ports(),
        {.bootstrap = {{"a", 9092}}, .connection = {.client_id = std::string(kCopyClientId)}}};
    Cluster target{user.ports(), {.bootstrap = {{"n1", 9092}, {"n2", 9092}, {"n3", 9092}}}};
};

bool has_note(const Notes& notes, std::string_view part) {
    return std::ranges::any_of(notes, [&](const std::string& note) { return note.contains(part); });
}

const client::ConfigTarget kEveryNode{.kind = client::ConfigTarget::Kind::kBroker, .name = ""};

TEST_CASE("a copy follows the definition of its source, and says what it leaves out") {
    Sites sites;
    sites.must(client::alter_settings(sites.source, kEveryNode, {{"message.max.bytes", "5000000"}},
                                      false, sites.soon()));
    sites.create({{"segment.ms", "60000"}});
    TopicDefinition definition = sites.definition();
    CHECK(parse_definition(definition_json(definition)).value() == definition);
    definition.replication_factor = 5;
    definition.settings["min.insync.replicas"] = "4";
    definition.settings["remote.storage.enable"] = "true";
    const auto made = sites.must(create_copy(sites.target, definition, kSource, sites.soon()));
    CHECK(made.is_new);
    CHECK(made.notes.size() == 3);
    CHECK(has_note(made.notes, "remote.storage.enable=true is left out"));
    sites.settle();
    Settings own = sites.must(describe_topic(sites.target, "t", sites.soon())).own;
    CHECK(own.erase("mirror.origin") == 1);
    CHECK(own == Settings{{"max.message.bytes", "5000000"},
                          {"min.insync.replicas", "3"},
                          {"mirror.source", kSource},
                          {"retention.ms", "-1"},
                          {"segment.ms", "60000"}});

    definition.settings.erase("segment.ms");
    definition.partition_count = 2;
    CHECK_FALSE(sites.must(create_copy(sites.target, definition, kSource, sites.soon())).is_new);
    sites.settle();
    const auto copy = sites.must(read_definitions(sites.target, {"none", "t"}, sites.soon())).at(0);
    CHECK(copy.partition_count == 2);
    CHECK_FALSE(copy.settings.contains("segment.ms"));
    CHECK(copy.settings.at("mirror.origin") == definition.settings.at("mirror.origin"));

    const auto other = sites.outcome(create_copy(sites.target, definition, "b", sites.soon()));
    CHECK(other.error().code == ErrorCode::kTopicAlreadyExists);
    definition.name = "u";
    definition.settings["cleanup.policy"] = "archive";
    CHECK_FALSE(sites.outcome(create_copy(sites.target, definition, kSource, sites.soon())));
    CHECK(sites.must(list_topics(sites.target, sites.soon())) == std::vector<std::string>{"t"});
}

TEST_CASE("the user who copies a view without an author does not adopt it") {
    Sites sites;
    sites.create({});
    TopicDefinition definition = sites.definition();
    for (const char* const view : {"FROM secret", "FROM other"}) {
        definition.settings["view"] = view;
        sites.must(create_copy(sites.target, definition, kSource, sites.soon()));
        sites.settle();
        Settings own = sites.must(describe_topic(sites.target, "t", sites.soon())).own;
        CHECK(own["sql.authors"].ends_with(" unknown"));
    }
}

TEST_CASE("a promotion aborts open transactions, and groups go on where the copy ends") {
    Sites sites;
    sites.create({});
    sites.put(sites.source, {{"a", "1"}});
    sites.must(create_copy(sites.target, sites.definition(), kSource, sites.soon()));
    sites.settle();
    sites.copy_records();
    Buffer open = keyed_batch({{"b", "2"}}, {.producer_id = ProducerId(9),
                                             .producer_epoch = ProducerEpoch(3),
                                             .base_sequence = 0,
                                             .is_transactional = true});
    record::set_base_offset(open.mutable_view(), Offset(1));
    const client::CopyAppend append{
        .topic = "t", .source = kSource, .from = Offset(1), .to = Offset(2), .batches = open};
    sites.must(client::append_copy(sites.target, append, sites.soon()));
    sites.put(sites.source, {{"b", "2"}, {"c", "3"}, {"d", "4"}});
    for (const auto& [group, offset] : {std::pair("ahead", 4), std::pair("behind", 1)}) {
        sites.must(client::commit_offsets(sites.source, group, {}, {{"t", 0, Offset(offset), "m"}},
                                          sites.soon()));
    }
    CHECK(sites.must(read_group_offsets(sites.source, {"other"}, sites.soon())).empty());
    const auto groups = sites.must(read_group_offsets(sites.source, {"t"}, sites.soon()));
    const auto committed = sites.must(commit_group_offsets(sites.target, groups, sites.soon()));
    CHECK(committed.groups == 2);
    CHECK(committed.clamped_offsets == 1);
    const auto copied = sites.must(read_group_offsets(sites.target, {"t"}, sites.soon()));
    CHECK(copied.at(0).offsets.at(0).offset == Offset(2));
    CHECK(copied.at(1).offsets.at(0).offset == Offset(1));
    sites.put(sites.target, {{"e", "5"}}, ErrorCode::kPolicyViolation);

    sites.kill_leader();
    const Promoted promoted = sites.must(promote(sites.target, "t", sites.soon()));
    CHECK(promoted.copied_ends == std::vector{Offset(2)});
    CHECK(promoted.aborted_transactions == 1);
    sites.put(sites.target, {{"e", "5"}});
    CHECK(sites.must(client::open_transactions(sites.target, "t", sites.soon())).empty());
    CHECK_FALSE(sites.must(promote(sites.target, "t", sites.soon())).was_copy);
}

void fill_state(Sites& sites) {
    Cluster& source = sites.source;
    for (const char* const user : {"ann", "ANONYMOUS"}) {
        sites.must(client::set_password(source, user, "sesame", sites.soon()));
    }
    sites.must(client::alter_role(source, client::RoleChange::kCreate, "r", "", sites.soon()));
    sites.must(
        client::alter_role(source, client::RoleChange::kGrant, "r", "User:ann", sites.soon()));
    sites.must(client::create_rules(source, {{.resource_name = "t", .principal = "Role:r"}},
                                    sites.soon()));
    sites.must(client::alter_quota(
        source, {{{"user", "ann"}, {"client-id", std::nullopt}}, {{"producer_byte_rate", 1024}}},
        sites.soon()));
    sites.must(client::alter_settings(source, kEveryNode, {{"log.retention.ms", "1000000"}}, false,
                                      sites.soon()));
    sites.must(
        client::alter_settings(source, {.kind = client::ConfigTarget::Kind::kGroup, .name = "g"},
                               {{"consumer.session.timeout.ms", "50000"}}, false, sites.soon()));
}

TEST_CASE("a state arrives whole, changes nothing the second time, and its removals follow" *
          doctest::skip(!daemon::built::proofs)) {
    Sites sites;
    fill_state(sites);
    const std::string text =
        cluster_state_json(sites.must(read_cluster_state(sites.source, sites.soon())));
    CHECK(sites.read(sites.source, "__audit").contains("\"action\":\"ExportSecrets\""));
    ClusterState state = parse_cluster_state(text).value();
    const auto applied = sites.must(apply_cluster_state(sites.target, state, sites.soon()));
    // Two credentials, a key, a role, a member, an ACL, a quota and two settings.
    CHECK(applied.changes == 9);
    CHECK(applied.notes.size() == 1);
    CHECK(has_note(applied.notes, "the password of ANONYMOUS is left unchanged"));
    sites.settle();
    CHECK(sites.must(apply_cluster_state(sites.target, state, sites.soon())).changes == 0);

    ClusterState copy = sites.must(read_cluster_state(sites.target, sites.soon()));
    const Credential& ann = copy.credentials->at(0);
    CHECK(sasl::is_password(ann.mechanism, ann.scram, as_bytes("sesame")));
    REQUIRE(copy.signing_keys->size() == 2);
    copy.signing_keys->erase(copy.signing_keys->begin());
    copy.cluster_id = state.cluster_id;
    std::erase_if(*state.credentials, [](const Credential& one) { return one.user != "ann"; });
    CHECK(cluster_state_json(copy) == cluster_state_json(state));

    const ClusterState empty = parse_cluster_state(R"({"version": 1, "cluster_id": "", "notes": [],
        "credentials": [], "rules": [], "roles": [], "quotas": [], "node_settings": [],
        "group_settings": []})")
                                   .value();
    sites.must(apply_cluster_state(sites.target, empty, sites.soon(), state));
    sites.settle();
    copy = sites.must(read_cluster_state(sites.target, sites.soon()));
    copy.signing_keys.reset();
    copy.cluster_id.clear();
    CHECK(cluster_state_json(copy) == cluster_state_json(empty));
}

TEST_CASE("a key that is not its chain's, and a credential that cannot be, are refused" *
          doctest::skip(!daemon::built::proofs)) {
    Sites sites;
    ClusterState state = sites.must(read_cluster_state(sites.source, sites.soon()));
    const auto own = sites.must(read_cluster_state(sites.target, sites.soon())).signing_keys;
    state.signing_keys->at(0).private_key = own->at(0).private_key;
    state.credentials->push_back({.user = "eve", .scram = {}});
    const auto applied = sites.must(apply_cluster_state(sites.target, state, sites.soon()));
    CHECK(applied.changes == 0);
    CHECK(has_note(applied.notes, "the password of eve is not applied"));
    CHECK(has_note(applied.notes, "its private key does not match its newest public key"));
}

TEST_CASE("only super users get secrets, or have a topic signed under another's name" *
          doctest::skip(!daemon::built::proofs)) {
    Sites sites(false);
    sites.create({{"encryption", "per-key"}, {"verification", "true"}});
    ClusterState state = sites.must(read_cluster_state(sites.source, sites.soon()));
    CHECK_FALSE(state.has_secrets());
    CHECK(has_note(state.notes, "only super users"));
    CHECK(sites.outcome(export_keyring(sites.source, "t", "", sites.soon())).error().code ==
          ErrorCode::kClusterAuthorizationFailed);

    const TopicDefinition definition = sites.definition();
    const client::NewTopic forged{
        .name = "t", .configs = {definition.settings.begin(), definition.settings.end()}};
    CHECK(sites.must(client::create_topics(sites.target, {forged}, sites.soon()))
              .at(0)
              .result.error()
              .code == ErrorCode::kTopicAuthorizationFailed);
    CHECK(has_note(sites.must(create_copy(sites.target, definition, kSource, sites.soon())).notes,
                   "a new name"));
    const client::ConfigTarget topic{.kind = client::ConfigTarget::Kind::kTopic, .name = "t"};
    const client::SettingChange origin{"mirror.origin", definition.settings.at("mirror.origin")};
    CHECK(sites.outcome(client::alter_settings(sites.target, topic, {origin}, false, sites.soon()))
              .error()
              .code == ErrorCode::kInvalidConfig);
    const Buffer keyring = Buffer::copy_of(as_bytes("DLK1"));
    CHECK(sites.outcome(import_keyring(sites.target, "t", kSource, keyring, sites.soon()))
              .error()
              .code == ErrorCode::kClusterAuthorizationFailed);
    CHECK(sites.must(sites.target.call_any(protocol::ImportSecretsRequest(), sites.soon()))
              ->error_code == ErrorCode::kClusterAuthorizationFailed);

    state.rules->push_back({.resource_name = "t", .principal = "User:ann"});
    CHECK(has_note(sites.must(apply_cluster_state(sites.target, state, sites.soon())).notes,
                   "NO ACL"));
    CHECK(sites.must(client::describe_rules(sites.target, {}, sites.soon())).empty());
}

/// Returns the errors of all requests that read or store secrets.
std::vector<ErrorCode> ask_for_secrets(Sites& sites) {
    Cluster& cluster = sites.copier;
    const auto secrets =
        sites.must(cluster.call_any(protocol::ExportSecretsRequest(), sites.soon()));
    CHECK(secrets->credentials.empty());
    CHECK(secrets->keys.empty());
    const Buffer keyring = Buffer::copy_of(as_bytes("DLK1"));
    return {
        secrets->error_code,
        sites.must(cluster.call_any(protocol::ImportSecretsRequest(), sites.soon()))->error_code,
        sites.outcome(export_keyring(cluster, "t", "", sites.soon())).error().code,
        sites.outcome(export_keyring(cluster, "missing", "", sites.soon())).error().code,
        sites.outcome(import_keyring(cluster, "t", kSource, keyring, sites.soon())).error().code};
}

TEST_CASE("no rule gives secrets, and the reader of a topic gains nothing by the APIs of copies" *
          doctest::skip(!daemon::built::proofs)) {
    using access::Operation;
    using access::ResourceType;
    Sites sites(false);
    sites.create({{"encryption", "per-key"}, {"verification", "true"}});
    sites.put(sites.source, {{"ann", "in Rome"}});
    sites.must(client::set_password(sites.source, "ann", "sesame", sites.soon()));
    const client::ConfigTarget topic{.kind = client::ConfigTarget::Kind::kTopic, .name = "t"};
    sites.must(client::alter_settings(sites.source, topic, {{"mirror.source", kSource}}, false,
                                      sites.soon()));
    const std::vector<access::Rule> rules = {
        {.resource_type = ResourceType::kCluster, .resource_name = "kafka-cluster"},
        {.resource_name = "*"},
        {.resource_name = "t", .operation = Operation::kRead}};
    sites.must(client::create_rules(sites.source, rules, sites.soon()));
    const std::vector<ErrorCode> rejections(5, ErrorCode::kClusterAuthorizationFailed);
    CHECK(ask_for_secrets(sites) == rejections);
    const LeafOffer offer{.place = {"t", 0}, .source = kSource};
    CHECK(sites.must(offer_leaves(sites.copier, offer, sites.soon())).is_complete());

    sites.must(client::delete_rules(sites.source, {{.operation = Operation::kAll}}, sites.soon()));
    CHECK(ask_for_secrets(sites) == rejections);
    CHECK(sites.outcome(offer_leaves(sites.copier, offer, sites.soon())).error().code ==
          ErrorCode::kTopicAuthorizationFailed);
    CHECK(sites
              .outcome(client::append_copy(sites.copier, {.topic = "t", .source = kSource},
                                           sites.soon()))
              .error()
              .code == ErrorCode::kTopicAuthorizationFailed);
    const ClusterState state = sites.must(read_cluster_state(sites.copier, sites.soon()));
    CHECK_FALSE((state.has_secrets() || state.rules || state.roles || state.quotas ||
                 state.node_settings || state.group_settings));
    CHECK(sites.read(sites.source) == "ann=in Rome ");
    CHECK_FALSE(sites.read(sites.copier).contains("Rome"));
}

void forget(Sites& sites, Cluster& cluster, const std::string& key) {
    const std::vector<std::string> keys = {key};
    sites.must(client::forget_keys(cluster, "t", keys, sites.soon()));
}

TEST_CASE("a copy decrypts with its source's keyring, and no import brings a key back" *
          doctest::skip(!daemon::built::proofs)) {
    Sites sites;
    sites.create({{"encryption", "per-key"}});
    sites.put(sites.source, {{"ann", "in Rome"}, {"bob", "in Oslo"}});
    CHECK_FALSE(sites.read(sites.copier).contains("Rome"));
    TopicDefinition definition = sites.definition();
    sites.must(create_copy(sites.target, definition, kSource, sites.soon()));
    const ExportedKeyring old = sites.must(export_keyring(sites.source, "t", "", sites.soon()));
    CHECK(sites.must(export_keyring(sites.source, "t", old.version, sites.soon())).bytes.empty());
    CHECK_FALSE(sites.outcome(import_keyring(sites.source, "t", kSource, old.bytes, sites.soon())));
    CHECK_FALSE(sites.outcome(
        import_keyring(sites.target, "t", kSource, old.bytes.slice(0, 20), sites.soon())));
    sites.must(import_keyring(sites.target, "t", kSource, old.bytes, sites.soon()));
    sites.copy_records();
    CHECK(sites.read(sites.target) == "ann=in Rome bob=in Oslo ");
    const std::vector<std::string> bob = {"bob"};
    CHECK_FALSE(sites.outcome(client::forget_keys(sites.target, "t", bob, sites.soon())));

    forget(sites, sites.source, "ann");
    sites.put(sites.source, {{"ann", "in Paris"}});
    const auto newer = sites.must(export_keyring(sites.source, "t", old.version, sites.soon()));
    CHECK(as_text(merge_keyrings(old.bytes.view(), newer.bytes.view())->view()) ==
          as_text(newer.bytes.view()));
    sites.must(import_keyring(sites.target, "t", kSource, newer.bytes, sites.soon()));
    sites.must(import_keyring(sites.target, "t", kSource, old.bytes, sites.soon()));
    sites.cut_power();
    sites.copy_records();
    const std::string expected = "ann=null bob=in Oslo ann=in Paris ";
    CHECK(sites.read(sites.target) == expected);

    // An old backup is restored under another name, while the topic still exists.
    definition.name = "old";
    sites.must(create_copy(sites.target, definition, kSource, sites.soon()));
    sites.must(import_keyring(sites.target, "old", kSource, old.bytes, sites.soon()));
    sites.copy_records("old");
    CHECK(sites.read(sites.target, "old") == expected);

    sites.kill_leader();
    sites.must(promote(sites.target, "t", sites.soon()));
    sites.put(sites.target, {{"cem", "in Bern"}});
    forget(sites, sites.target, "bob");
    CHECK(sites.read(sites.target) == "ann=null bob=null ann=in Paris cem=in Bern ");
}

TEST_CASE("an old backup is not restored while the nodes that are up have lost an erasure" *
          doctest::skip(!daemon::built::proofs)) {
    Sites sites;
    sites.create({{"encryption", "per-key"}});
    sites.put(sites.source, {{"ann", "in Rome"}});
    const ExportedKeyring old = sites.must(export_keyring(sites.source, "t", "", sites.soon()));
    forget(sites, sites.source, "ann");
    const ExportedKeyring newer = sites.must(export_keyring(sites.source, "t", "", sites.soon()));
    TopicDefinition definition = sites.definition();
    sites.must(create_copy(sites.target, definition, kSource, sites.soon()));
    sites.world.crash(*sites.hosts[3]);
    sites.must(import_keyring(sites.target, "t", kSource, newer.bytes, sites.soon()));

    for (const std::size_t node : {1UZ, 2UZ}) sites.world.crash(*sites.hosts[node]);
    sim::Image& files = sites.hosts[1]->disk().image;
    REQUIRE(files.remove(files.files_under("data/keyrings").at(0)).has_value());
    for (const std::size_t node : {1UZ, 3UZ}) sites.world.restart(*sites.hosts[node]);
    sites.world.run_for(seconds(20));
    definition.name = "old";
    definition.replication_factor = 2;
    sites.must(create_copy(sites.target, definition, kSource, sites.soon()));
    CHECK_FALSE(
        sites.outcome(import_keyring(sites.target, "old", kSource, old.bytes, sites.soon())));

    sites.world.restart(*sites.hosts[2]);
    sites.await_start();
    sites.must(import_keyring(sites.target, "old", kSource, old.bytes, sites.soon()));
    sites.copy_records("old");
    CHECK(sites.read(sites.target, "old") == "ann=null ");
}

/// Leaves "t" with its first records deleted, and many small gaps after them. Returns a receipt.
merkle::Receipt fill_with_gaps(Sites& sites) {
    sites.create({{"verification", "true"},
                  {"cleanup.policy", "compact,delete"},
                  {"internal.segment.bytes", "400"},
                  {"min.cleanable.dirty.ratio", "0"}});
    for (int batch = 0; batch < 6; ++batch) {
        Pairs pairs;
        for (int i = 0; i < 20; ++i) {
            pairs.emplace_back(i % 2 == 0 ? "often" : std::to_string(batch * 20 + i), "v");
        }
        sites.put(sites.source, pairs);
    }
    const std::string receipt =
        sites.must(client::prove_record(sites.source, "t", 0, Offset(3), sites.soon()));
    sites.world.run_for(seconds(8));
    protocol::DeleteRecordsRequest deletion;
    deletion.timeout_ms = 1'000;
    deletion.topics.push_back({.name = "t", .partitions = {{.offset = 20}}});
    sites.must(sites.source.call_any(deletion, sites.soon()));
    return merkle::parse_receipt(receipt).value();
}

/// Verifies that the target's log extends the receipt's, trusting only the receipt's key.
merkle::Result<merkle::SignedCheckpoint> follow(Sites& sites, const merkle::Receipt& receipt) {
    const merkle::SignedCheckpoint old = merkle::verify_receipt(receipt, {}).value().log;
    const Offset size(static_cast<std::int64_t>(old.checkpoint.tree.size));
    const SignedTree now = sites.must(read_signed_tree(sites.target, {"t", 0}, size, sites.soon()));
    merkle::Trust trust{.logs = {old.log_key}};
    merkle::trust_successors(trust, merkle::KeyChain::parse(now.keys).value());
    return merkle::verify_growth(old.checkpoint, merkle::parse_growth(now.growth).value(), trust);
}

TEST_CASE("records and saved leaves come to the root that the source has signed" *
          doctest::skip(!daemon::built::proofs)) {
    Sites sites;
    fill_with_gaps(sites);
    const Offset end(120);
    const Buffer batches = sites.fetch(sites.copier, "t");
    Gaps gaps;
    REQUIRE(find_gaps(batches.view(), Offset(0), end, gaps));
    CHECK(gaps.front() == Gap{Offset(0), Offset(21)});
    CHECK(gaps.size() >= 30);
    const Piece piece = sites.must(read_leaves(sites.source, {"t", 0}, &gaps, sites.soon()));
    CHECK(gaps.empty());
    // The checkpoint covers a longer log than the backup does.
    sites.put(sites.source, {{"later", "v"}});
    sites.must(client::prove_record(sites.source, "t", 0, end, sites.soon()));
    const SignedTree signed_tree =
        sites.must(read_signed_tree(sites.source, {"t", 0}, end, sites.soon()));
    const auto check = [&](const Buffer& leaves, Offset to) {
        TreeCheck tree;
        CHECK_FALSE(tree.add(batches.view(), to).value());
        REQUIRE(tree.take_piece(leaves));
        CHECK(tree.add(batches.view(), to).value());
        return tree.check(signed_tree);
    };
    CHECK(check(piece.bytes, end).value() + "\n" == signed_tree.keys);
    CHECK_FALSE(check(piece.bytes, end - 1));
    Buffer flipped = Buffer::copy_of(piece.bytes.view());
    flipped.mutable_data()[flipped.size() - 1] ^= 1;
    CHECK(check(flipped, end).error().text().contains("root differs"));
}

TEST_CASE("the copy of a verified topic goes on as the same log, also with another key" *
          doctest::skip(!daemon::built::proofs)) {
    Sites sites;
    const merkle::Receipt receipt = fill_with_gaps(sites);
    sites.must(create_copy(sites.target, sites.definition(), kSource, sites.soon()));
    sites.settle();
    sites.copy_records();
    // The copy waits for the leaves, and compacts nothing meanwhile.
    sites.world.run_for(seconds(2));
    const Instant briefly = sites.user.ports().clock.now() + seconds(1);
    CHECK_FALSE(sites.outcome(client::prove_record(sites.target, "t", 0, Offset(119), briefly)));
    const merkle::TreeHead head =
        sites.must(copy_leaves(sites.source, {"t", 0}, sites.target, {"t", 0}, kSource));
    CHECK(head == merkle::verify_receipt(receipt, {}).value().log.checkpoint.tree);
    CHECK_FALSE(follow(sites, receipt));

    const ClusterState first = sites.must(read_cluster_state(sites.source, sites.soon()));
    sites.must(sites.source.call_any(protocol::RotateLogKeyRequest(), sites.soon()));
    const ClusterState second = sites.must(read_cluster_state(sites.source, sites.soon()));
    CHECK(sites.must(apply_cluster_state(sites.target, second, sites.soon())).changes == 1);
    CHECK(sites.must(apply_cluster_state(sites.target, first, sites.soon())).changes == 0);
    sites.cut_power();
    sites.kill_leader();
    CHECK(sites.must(promote(sites.target, "t", sites.soon())).notes.empty());
    sites.put(sites.target, {{"new", "v"}});
    sites.must(client::prove_record(sites.target, "t", 0, Offset(120), sites.soon()));
    const merkle::SignedCheckpoint before = follow(sites, receipt).value();
    CHECK(before.checkpoint.tree.size == 121);

    sites.must(sites.target.call_any(protocol::RotateLogKeyRequest(), sites.soon()));
    sites.settle();
    CHECK_FALSE(follow(sites, receipt).value().log_key == before.log_key);
    // Failback: the first cluster imports its own key, which the second has rotated.
    const ClusterState back = sites.must(read_cluster_state(sites.target, sites.soon()));
    CHECK(sites.must(apply_cluster_state(sites.source, back, sites.soon())).changes == 2);
    CHECK(sites.must(read_cluster_state(sites.source, sites.soon())).signing_keys->at(0) ==
          back.signing_keys->at(1));
    sites.must(sites.source.call_any(protocol::RotateLogKeyRequest(), sites.soon()));
    sites.must(sites.target.call_any(protocol::RotateLogKeyRequest(), sites.soon()));
    const ClusterState parted = sites.must(read_cluster_state(sites.source, sites.soon()));
    CHECK(has_note(sites.must(apply_cluster_state(sites.target, parted, sites.soon())).notes,
                   "rotated both here and at its source"));
}

TEST_CASE("a promotion says so if a tree lacks leaves" * doctest::skip(!daemon::built::proofs)) {
    Sites sites;
    fill_with_gaps(sites);
    sites.must(create_copy(sites.target, sites.definition(), kSource, sites.soon()));
    sites.settle();
    sites.copy_records();
    CHECK(has_note(sites.must(promote(sites.target, "t", sites.soon())).notes,
                   "cannot prove records from offset 0 on"));
}

}  // namespace
}  // namespace dlog::transfer
