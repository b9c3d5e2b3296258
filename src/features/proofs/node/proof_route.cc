#include "proofs/node/proof_route.h"
#include "base/system_topics.h"
#include "snapshots/read_quorum.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "access/rules.h"
#include "base/time_text.h"
#include "client/admin/admin.h"
#include "client/proofs.h"
#include "kafka/compute_pool.h"
#include "merkle/consistency_proof.h"
#include "merkle/lines.h"
#include "merkle/tiles.h"
#include "node/cross_core.h"
#include "node/log_start.h"
#include "node/metadata_snapshot.h"
#include "node/topic_access.h"
#include "port/clock.h"
#include "proofs/node/ledger/checkpoints.h"
#include "proofs/node/ledger/ledgers.h"
#include "proofs/node/ledger/receipts.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::proofs {

using http::Response;
using http::say;
using ledger::LedgerPtr;
using port::Task;

namespace {

constexpr std::string_view kProofsPath = "/v1/proofs/";
constexpr Duration kProofTimeout = seconds(10);
constexpr std::size_t kRecordsBytes = 4 << 20;

Response answer_of(ledger::Result<std::string> text) {
    if (!text) return say(404, "There is no such proof: " + text.error() + ".");
    return {.body = *std::move(text)};
}

/// Returns the text after `prefix`, or nothing if it does not start with `prefix`.
std::optional<std::string_view> rest_of(std::string_view text, std::string_view prefix) {
    if (!text.starts_with(prefix)) return std::nullopt;
    return text.substr(prefix.size());
}

/// Removes and returns the first segment of `path`.
std::string_view take_part(std::string_view& path) {
    const std::size_t end = std::min(path.find('/'), path.size());
    const std::string_view part = path.substr(0, end);
    path.remove_prefix(std::min(end + 1, path.size()));
    return part;
}

Response tell_for_ever(std::string bytes) {
    return {.content_type = "application/octet-stream",
            .headers = {{"Cache-Control", "public, max-age=31536000, immutable"}},
            .body = std::move(bytes)};
}

Task<Response> tell_tile(LedgerPtr ledger, merkle::TileId tile) {
    const auto bytes = co_await ledger->tile(tile);
    if (!bytes) co_return say(404, "There is no such tile: " + bytes.error() + ".");
    co_return tell_for_ever(std::string(as_text(bytes->view())));
}

/// Serves entry bundles. Only the checkpoint log, which stores the signed Merkle roots of other
/// logs, has entries that third-party tools can hash.
Task<Response> tell_entries(node::Core* core, LedgerPtr ledger, merkle::TileId tile) {
    if (ledger->hashing() != merkle::Hashing::kSha256) {
        co_return say(404, "The records of this log are at records/OFFSET.");
    }
    const auto bundle = co_await ledger::read_entries(*core, ledger, tile);
    if (!bundle) co_return say(404, "There are no such entries: " + bundle.error() + ".");
    co_return tell_for_ever(std::string(as_text(*bundle)));
}

/// Returns record batches as stored, starting with the one that contains `from`.
Task<Response> tell_records(const node::Core* core, LedgerPtr ledger, Offset from) {
    if (from < node::visible_start(*core, *ledger->log())) {
        co_return say(404, "The records cannot be read: they have been deleted.");
    }
    const auto bytes = co_await ledger->log()->read_records(
        {.from = from, .max_bytes = kRecordsBytes, .at_least_one = true});
    if (!bytes) {
        const bool is_absent = bytes.error() == partition::Error::kOffsetOutOfRange;
        co_return say(is_absent ? 404 : 503, "The records cannot be read: " +
                                                 std::string(partition::error_name(bytes.error())) +
                                                 ".");
    }
    co_return Response{.content_type = "application/octet-stream",
                       .body = std::string(as_text(bytes->view()))};
}

/// Returns the public key for the log's checkpoints (signed Merkle roots). One cluster key signs
/// all logs. It is returned under the cluster's name, except for the checkpoint log, because the
/// third-party tools that read that log expect a key named after it.
Response tell_key(const node::Core& core, const ledger::Ledger& ledger, bool is_ml_dsa) {
    const std::string origin = ledger::origin_of(core, ledger.log()->key());
    const bool is_for_others = ledger.hashing() == merkle::Hashing::kSha256;
    const auto signer =
        ledger::signer_for(core, is_for_others ? origin : origin.substr(0, origin.find('/')));
    if (!signer) return answer_of(std::unexpected(signer.error()));
    if (!is_ml_dsa) return Response{.body = signer->verifier().text() + "\n"};
    if (!core.config.proofs.signs_with_ml_dsa || !signer->local())
        return say(404, "This node does not sign with ML-DSA: start it with --proofs-ml-dsa.");
    const auto second = signer->local()->ml_dsa_key();
    if (!second) return answer_of(std::unexpected(second.error().reason));
    return Response{.body = second->verifier().text() + "\n"};
}

/// Returns all keys that the cluster has had, so that a reader who trusts an old key can verify the
/// newest.
Response tell_keys(const node::Core& core, const ledger::Ledger& ledger) {
    const auto chain =
        core.part<ledger::Ledgers>().keys().get(ledger::origin_of(core, ledger.log()->key()));
    if (!chain) return answer_of(std::unexpected(chain.error()));
    return Response{.body = (*chain)->text()};
}

/// Returns whether this node has detected a modified record in the partition.
Response tell_changed(const ledger::Ledger& ledger) {
    return Response{.body = ledger.has_changed_record() ? "yes\n" : "no\n"};
}

/// Returns the public key with which this node, as a witness, adds its own signature to
/// checkpoints.
Task<Response> tell_witness(node::Core* core) {
    const auto key = co_await core->part<ledger::Ledgers>().witness().get();
    if (!key) co_return answer_of(std::unexpected(key.error()));
    co_return Response{.body = (*key)->verifier().text() + "\n"};
}

/// Runs on the partition's core. `what` is the rest of the path after the partition.
Task<Response> answer_there(node::Core* core, TopicId topic, PartitionId partition,
                            std::string_view what, const access::Caller* caller) {
    const LedgerPtr ledger = core->part<ledger::Ledgers>().find(topic, partition);
    if (ledger == nullptr) {
        co_return say(404,
                      "This node has no proofs for the partition. Either the topic was created "
                      "without verification=true, or the partition is on other nodes.");
    }
    if (what == "key" || what == "ml-dsa-key") co_return tell_key(*core, *ledger, what != "key");
    if (what == "keys") co_return tell_keys(*core, *ledger);
    if (what == "witness") co_return co_await tell_witness(core);
    if (what == "changed") co_return tell_changed(*ledger);
    if (ledger->log()->config().has_read_quorum) {
        auto error = protocol::ErrorCode::kNone;
        snapshots::QuorumRead reads[] = {{topic, partition, &error}};
        co_await snapshots::confirm_reads(core, reads);
        if (error != protocol::ErrorCode::kNone) {
            co_return say(
                503, "This node cannot reach the replicas that the topic's read.quorum requires.");
        }
    }
    // The response covers all records acknowledged before the request, if the Merkle tree catches
    // up in time.
    const Instant deadline = core->ports.clock.now() + kProofTimeout;
    const Offset end = ledger->log()->high_watermark();
    (void)co_await ledger->reach(end - 1, deadline);
    const std::optional<std::string_view> older = rest_of(what, "growth/");
    if (what == "checkpoint" || older) {
        const auto least =
            std::min<std::uint64_t>(ledger->head().size, static_cast<std::uint64_t>(end.value));
        const auto newest = co_await ledger::make_checkpoint(*core, ledger, least, deadline);
        if (!newest) co_return answer_of(std::unexpected(newest.error()));
        if (!older) co_return Response{.body = (*newest)->checkpoint};
        const auto number = merkle::number_in(*older);
        if (!number) co_return say(400, "Invalid number of leaves.");
        const auto growth = co_await ledger::prove_growth(ledger, *newest, *number);
        if (!growth) co_return answer_of(std::unexpected(growth.error()));
        co_return Response{.body = growth->to_text()};
    }
    const bool tells_records = what.starts_with("receipt/") || what.starts_with("records/");
    if (tells_records && topic == ledger::kMetadataLog) {
        co_return say(403,
                      "The metadata log contains secrets, so only its hashes are served here. A "
                      "super user can get a receipt with `dlog prove`.");
    }
    if (const auto offset = rest_of(what, "receipt/")) {
        const auto number = merkle::number_in(*offset);
        if (!number || *number >= merkle::kLeavesMax) co_return say(400, "Invalid offset.");
        co_return answer_of(co_await ledger::make_receipt(
            *core, ledger, Offset{static_cast<std::int64_t>(*number)},
            core->ports.clock.now() + kProofTimeout, kafka::offload_for(*core, *caller)));
    }
    if (const auto offset = rest_of(what, "records/")) {
        const auto number = merkle::number_in(*offset);
        if (!number || *number >= ledger->head().size)
            co_return say(404, "No such offset in the tree.");
        co_return co_await tell_records(core, ledger, Offset{static_cast<std::int64_t>(*number)});
    }
    if (const auto tile = merkle::parse_tile_path(what)) {
        if (!tile->is_entries) co_return co_await tell_tile(ledger, tile->tile);
        co_return co_await tell_entries(core, ledger, tile->tile);
    }
    co_return say(
        404,
        "There is no such path. Available paths: checkpoint, key, keys, ml-dsa-key, witness, "
        "changed, tile/LEVEL/NUMBER, records/OFFSET, receipt/OFFSET and growth/LEAVES.");
}

bool may_read(const node::Core& core, const access::Caller& caller, std::string_view topic) {
    if (topic == kMetadataTopicName) {
        // Proofs of the metadata log reveal only hashes and signatures, so Describe on the cluster
        // is enough.
        return web::may(core, caller, access::Operation::kDescribe, access::ResourceType::kCluster,
                        access::kClusterName);
    }
    return node::may_use_topic(core.view->state(), core.config.access, caller,
                               access::Operation::kRead, topic);
}

/// One record, and the time as of which it is to be proven.
struct ProofRequest {
    std::string topic;
    std::int32_t partition = 0;
    Offset offset;
    std::optional<Timestamp> at;
};

/// Fetches a receipt (inclusion proof) from the partition's leader. A receipt is always signed at
/// the current time, so `at` only determines which records exist.
Task<Response> ask_leader(client::Cluster& cluster, ProofRequest asked) {
    const Instant deadline = cluster.ports().clock.now() + kProofTimeout;
    if (asked.at) {
        const auto later =
            co_await client::list_offsets(cluster, asked.topic, std::vector(1, asked.partition),
                                          Timestamp{asked.at->ms + 1}, deadline);
        if (!later) co_return web::rejection_of(later.error());
        const auto is_later = [&](const client::ListedOffset& one) {
            return one.offset != kNoOffset && one.offset <= asked.offset;
        };
        if (std::ranges::any_of(*later, is_later)) {
            co_return say(404, "There is no such proof: the record was not written yet at " +
                                   utc_text(*asked.at) + ".");
        }
    }
    auto receipt = co_await client::prove_record(cluster, asked.topic, asked.partition,
                                                 asked.offset, deadline);
    co_return receipt ? Response{.body = *std::move(receipt)} : web::rejection_of(receipt.error());
}

Task<Response> handle_proof(node::Core* home, http::Request request, access::Caller caller) {
    std::string_view path = std::string_view(request.head.path).substr(kProofsPath.size());
    const std::string_view name = take_part(path);
    const auto partition = merkle::number_in(take_part(path));
    const node::TopicView* const topic = home->view->find(name);
    const bool is_metadata = name == kMetadataTopicName;
    const std::int32_t count = is_metadata ? 1 : topic != nullptr ? topic->partition_count() : 0;
    const bool is_there = may_read(*home, caller, name) && partition &&
                          *partition < static_cast<std::uint64_t>(count);
    if (!is_there) {
        co_return say(404, "There is no such partition, or you may not read it. Use " +
                               std::string(kProofsPath) + "TOPIC/PARTITION/checkpoint.");
    }
    auto at = web::time_asked(request.head, home->shard.wall_now());
    if (!at) co_return std::move(at).error();
    const PartitionId number(static_cast<std::int32_t>(*partition));
    const auto offset = rest_of(path, "receipt/").and_then(merkle::number_in);
    const bool is_receipt = offset && *offset < merkle::kLeavesMax && !is_metadata;
    // A browser talks to only one node, so that node fetches from the leader any receipt (inclusion
    // proof) that it cannot create itself.
    if (is_receipt && (*at || !topic->is_held(number.value))) {
        web::UserClient client(*home, std::move(caller), *request.gone);
        Response response = co_await ask_leader(
            client.cluster(),
            {std::string(name), number.value, Offset{static_cast<std::int64_t>(*offset)}, *at});
        co_await client.close();
        co_return response;
    }
    if (*at)
        co_return say(400,
                      "Only receipts take at=TIME. The topic __checkpoints has the checkpoints of "
                      "earlier times.");
    const TopicId id = is_metadata ? ledger::kMetadataLog : topic->topic->id;
    const CoreId owner = is_metadata ? node::kControllerCore : topic->owner(number.value);
    co_return co_await node::on(home, &home->other(owner), [&](node::Core& there) {
        return answer_there(&there, id, number, path, &caller);
    });
}

/// The cluster id lets a client verify a discovered address (decision 0049).
Task<Response> handle_proof_naming_cluster(node::Core* home, http::Request request,
                                           access::Caller caller) {
    Response response = co_await handle_proof(home, std::move(request), std::move(caller));
    response.headers.emplace_back("DLog-Cluster-Id", home->shared.dir.meta.cluster_id);
    co_return response;
}

}  // namespace

web::Route proof_route(node::Core& home) {
    return {.method = "GET",
            .path = std::string(kProofsPath),
            .answer = [&home](http::Request request, access::Caller caller) {
                return handle_proof_naming_cluster(&home, std::move(request), std::move(caller));
            }};
}

}  // namespace dlog::proofs
