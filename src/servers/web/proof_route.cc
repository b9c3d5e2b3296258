#include "web/proof_route.h"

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
#include "ledger/checkpoints.h"
#include "ledger/ledgers.h"
#include "ledger/receipts.h"
#include "metadata/topic_name.h"
#include "node/cross_core.h"
#include "node/metadata_snapshot.h"
#include "port/clock.h"
#include "proof/growth.h"
#include "proof/lines.h"
#include "proof/tiles.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::web {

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

/// Returns the text behind `prefix`.
std::optional<std::string_view> rest_of(std::string_view text, std::string_view prefix) {
    if (!text.starts_with(prefix)) return std::nullopt;
    return text.substr(prefix.size());
}

/// Takes the text up to the next "/" off the front.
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

Task<Response> tell_tile(LedgerPtr ledger, proof::TileId tile) {
    const auto bytes = co_await ledger->tile(tile);
    if (!bytes) co_return say(404, "There is no such tile: " + bytes.error() + ".");
    co_return tell_for_ever(std::string(as_text(bytes->view())));
}

/// Only the log of checkpoints has entries that other programs can hash.
Task<Response> tell_entries(node::Core* core, LedgerPtr ledger, proof::TileId tile) {
    if (ledger->hashing() != proof::Hashing::kSha256) {
        co_return say(404, "The records of this log are at records/OFFSET.");
    }
    const auto bundle = co_await ledger::read_entries(*core, ledger, tile);
    if (!bundle) co_return say(404, "There are no such entries: " + bundle.error() + ".");
    co_return tell_for_ever(std::string(as_text(*bundle)));
}

/// Record batches as they lie in the log, from the one with this record on.
Task<Response> tell_records(LedgerPtr ledger, Offset from) {
    const auto bytes = co_await ledger->log()->read_records(
        {.from = from, .max_bytes = kRecordsBytes, .at_least_one = true});
    if (!bytes) {
        co_return say(404, "The records cannot be read: " +
                               std::string(partition::error_name(bytes.error())) + ".");
    }
    co_return Response{.content_type = "application/octet-stream",
                       .body = std::string(as_text(bytes->view()))};
}

/// The key that signs the log's checkpoints. One key of the cluster signs those of all logs, except
/// the log of checkpoints: other programs read it, and want a key that is named after the log.
Response tell_key(const node::Core& core, const ledger::Ledger& ledger) {
    const std::string origin = ledger::origin_of(core, ledger.log()->key());
    const bool is_for_others = ledger.hashing() == proof::Hashing::kSha256;
    const auto signer =
        ledger::signer_for(core, is_for_others ? origin : origin.substr(0, origin.find('/')));
    if (!signer) return answer_of(std::unexpected(signer.error()));
    return Response{.body = signer->verifier().text() + "\n"};
}

/// All keys that the cluster has had. A reader who trusts an old one finds the newest by them.
Response tell_keys(const node::Core& core, const ledger::Ledger& ledger) {
    const auto chain =
        core.part<ledger::Ledgers>().keys().get(ledger::origin_of(core, ledger.log()->key()));
    if (!chain) return answer_of(std::unexpected(chain.error()));
    return Response{.body = (*chain)->text()};
}

/// Whether this node has found one of its records changed.
Response tell_changed(const ledger::Ledger& ledger) {
    return Response{.body = ledger.has_changed_record() ? "yes\n" : "no\n"};
}

/// The key by which this node countersigns.
Task<Response> tell_witness(node::Core* core) {
    const auto key = co_await core->part<ledger::Ledgers>().witness().get();
    if (!key) co_return answer_of(std::unexpected(key.error()));
    co_return Response{.body = (*key)->verifier().text() + "\n"};
}

/// On the partition's core. `what` follows the partition in the path.
Task<Response> answer_there(node::Core* core, TopicId topic, PartitionId partition,
                            std::string_view what, const access::Caller* caller) {
    const LedgerPtr ledger = core->part<ledger::Ledgers>().find(topic, partition);
    if (ledger == nullptr) {
        co_return say(
            404,
            "This node has no proofs of the partition. Either its topic was created without "
            "verification=true, or it is on other nodes.");
    }
    if (what == "key") co_return tell_key(*core, *ledger);
    if (what == "keys") co_return tell_keys(*core, *ledger);
    if (what == "witness") co_return co_await tell_witness(core);
    if (what == "changed") co_return tell_changed(*ledger);
    // The answer covers all records that were acknowledged before the question, if the tree gets to
    // them in time.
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
        const auto number = proof::number_in(*older);
        if (!number) co_return say(400, "That is no number of leaves.");
        const auto growth = co_await ledger::prove_growth(ledger, *newest, *number);
        if (!growth) co_return answer_of(std::unexpected(growth.error()));
        co_return Response{.body = growth->to_text()};
    }
    const bool tells_records = what.starts_with("receipt/") || what.starts_with("records/");
    if (tells_records && topic == ledger::kMetadataLog) {
        co_return say(403,
                      "The cluster's metadata has secrets in it, and is told here by its hashes "
                      "only. `dlog prove` gets a receipt for a super user.");
    }
    if (const auto offset = rest_of(what, "receipt/")) {
        const auto number = proof::number_in(*offset);
        if (!number || *number >= proof::kLeavesMax) co_return say(400, "That is no offset.");
        co_return answer_of(co_await ledger::make_receipt(
            *core, ledger, Offset{static_cast<std::int64_t>(*number)},
            core->ports.clock.now() + kProofTimeout, kafka::offload_for(*core, *caller)));
    }
    if (const auto offset = rest_of(what, "records/")) {
        const auto number = proof::number_in(*offset);
        if (!number || *number >= ledger->head().size) co_return say(404, "It is not there yet.");
        co_return co_await tell_records(ledger, Offset{static_cast<std::int64_t>(*number)});
    }
    if (const auto tile = proof::parse_tile_path(what)) {
        if (!tile->is_entries) co_return co_await tell_tile(ledger, tile->tile);
        co_return co_await tell_entries(core, ledger, tile->tile);
    }
    co_return say(404,
                  "There is no such path. There are checkpoint, key, keys, witness, changed, "
                  "tile/LEVEL/NUMBER, records/OFFSET, receipt/OFFSET and growth/LEAVES.");
}

bool may_read(const node::Core& core, const access::Caller& caller, std::string_view topic) {
    if (topic == metadata::kMetadataTopicName) {
        // Hashes and signatures only.
        return may(core, caller, access::Operation::kDescribe, access::ResourceType::kCluster,
                   access::kClusterName);
    }
    return may(core, caller, access::Operation::kRead, access::ResourceType::kTopic, topic);
}

/// One record, and the time as of which it is to be proven.
struct Asked {
    std::string topic;
    std::int32_t partition = 0;
    Offset offset;
    std::optional<Timestamp> at;
};

/// A receipt is signed now, whenever its record was written. So the time only decides which records
/// there are.
Task<Response> ask_leader(client::Cluster& cluster, Asked asked) {
    const Instant deadline = cluster.ports().clock.now() + kProofTimeout;
    if (asked.at) {
        const auto later =
            co_await client::list_offsets(cluster, asked.topic, std::vector(1, asked.partition),
                                          Timestamp{asked.at->ms + 1}, deadline);
        if (!later) co_return refusal_of(later.error());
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
    co_return receipt ? Response{.body = *std::move(receipt)} : refusal_of(receipt.error());
}

Task<Response> handle_proof(node::Core* home, http::Request request, access::Caller caller) {
    std::string_view path = std::string_view(request.head.path).substr(kProofsPath.size());
    const std::string_view name = take_part(path);
    const auto partition = proof::number_in(take_part(path));
    const node::TopicView* const topic = home->view->find(name);
    const bool is_metadata = name == metadata::kMetadataTopicName;
    const std::int32_t count = is_metadata ? 1 : topic != nullptr ? topic->partition_count() : 0;
    const bool is_there = may_read(*home, caller, name) && partition &&
                          *partition < static_cast<std::uint64_t>(count);
    if (!is_there) {
        co_return say(404, "There is no such partition, or you may not read it. A path is " +
                               std::string(kProofsPath) + "TOPIC/PARTITION/checkpoint.");
    }
    auto at = time_asked(request.head, home->ports.clock.wall_now());
    if (!at) co_return std::move(at).error();
    const PartitionId number(static_cast<std::int32_t>(*partition));
    const auto offset = rest_of(path, "receipt/").and_then(proof::number_in);
    const bool is_receipt = offset && *offset < proof::kLeavesMax && !is_metadata;
    // A browser stays with one node, so that node fetches the receipts that it cannot make.
    if (is_receipt && (*at || !topic->is_held(number.value))) {
        UserClient client(*home, std::move(caller), *request.gone);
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

}  // namespace

Route proof_route(node::Core& home) {
    return {.method = "GET",
            .path = std::string(kProofsPath),
            .answer = [&home](http::Request request, access::Caller caller) {
                return handle_proof(&home, std::move(request), std::move(caller));
            }};
}

}  // namespace dlog::web
