/// ForgetKeys: destroys the encryption keys that protect the values of the given record keys.
#include "protocol/messages/forget_keys.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/lookup.h"
#include "base/result.h"
#include "base/sorted.h"
#include "control/remote_append.h"
#include "kafka/authorization.h"
#include "kafka/handlers/respond.h"
#include "kafka/latest_holds.h"
#include "metadata/catalog/history.h"
#include "metadata/settings/retention_lock.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/site_lease.h"
#include "node/subjects/topic_subjects.h"
#include "port/clock.h"
#include "proofs/node/handlers.h"
#include "proofs/node/keyrings/keyrings.h"
#include "protocol/forget_limits.h"
#include "record/builder.h"
#include "schema/key_text.h"
#include "serde/cdc/table_format.h"
#include "serde/decoding/record_encoder.h"
#include "serde/decoding/table_keys.h"
#include "serde/frame.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::ForgetKeysRequest;
using protocol::ForgetKeysResponse;

/// Returns the reason why the request is invalid, or an empty string if it is valid.
std::string fault_of(const node::TopicView& topic, const ForgetKeysRequest& asked) {
    if (const auto allowed = metadata::check_unprotected(*topic.topic); !allowed)
        return allowed.error().message;
    if (!topic.config.encrypts_values) {
        return "The topic's values are not encrypted: it was not created with encryption=per-key.";
    }
    // The source cluster would keep encrypting with a key that is destroyed here.
    if (topic.config.is_copy) {
        return "The topic is a mirror: forget the keys in the source cluster, and the mirror "
               "follows.";
    }
    std::size_t size = 0;
    for (const auto& one : asked.keys) size += one.key.size();
    // The tombstones for all keys of a request must fit in one batch.
    const std::size_t count = asked.keys.size();
    if (count == 0 || count > protocol::kForgetKeysMax || size > protocol::kForgetBytesMax) {
        return "A request must name 1 to " + std::to_string(protocol::kForgetKeysMax) +
               " keys, with at most " + std::to_string(protocol::kForgetBytesMax) +
               " bytes in total.";
    }
    return {};
}

struct Erasure {
    /// The named topic is first, if it exists.
    std::vector<const node::TopicView*> topics = {};
    /// If not empty, the reason why a hidden topic keeps its values.
    std::string obstacle = {};
};

/// Adds the hidden topics that have had the name, or are about to get it. Otherwise time travel,
/// UNDROP or a COMMIT would bring the values back.
void add_hidden_topics(const Request& request, const node::MetadataSnapshot& view,
                       const std::string& name, Erasure& erasure) {
    for (const auto& [id, topic] : view.topics()) {
        if (!topic->is_hidden() || !metadata::has_had_name(topic->topic->catalog, name)) continue;
        const std::string& reserved = topic->topic->name;
        // The ACLs on the name do not cover the topics of its earlier users.
        if (!may_use_topic(request, reserved)) {
            erasure.obstacle = "Another user's dropped table had the name " + name +
                               ", and keeps its values. Repeat this as a cluster administrator.";
        } else if (!topic->config.encrypts_values || topic->config.is_copy) {
            erasure.obstacle = "A dropped table had the name " + name +
                               ", and keeps its values, because it is a mirror or not encrypted. "
                               "Run `dlog topic delete " +
                               reserved + "`.";
        } else {
            erasure.topics.push_back(topic.get());
        }
    }
}

/// Whether SQL would delete a row of the table with exactly this key.
bool is_row_key(const node::TopicView& topic, const decoding::TopicSchemasPtr& schemas,
                std::span<const schema::Column> columns, const std::string& key) {
    if (topic.cdc && topic.cdc->keys) {
        const std::string canonical = decoding::canonical_key(*topic.cdc->keys, schemas.get(), key);
        return !canonical.starts_with(decoding::kMisfitKeyMark) &&
               decoding::stored_key(*topic.cdc->keys, schemas.get(), canonical) == key;
    }
    return serde::read_frame(key) || schema::is_encoded_key(key, columns);
}

/// Adds the canonical key for each spelling of a PRIMARY KEY. The spelling stays, because a
/// producer may have used it. Returns the reason why some key is no value of the PRIMARY KEY, if
/// there is one.
std::string add_canonical_keys(const node::TopicView& topic, std::vector<std::string>& keys) {
    const std::vector<schema::Column>& columns = topic.descriptor().schema.columns;
    std::string fault;
    for (const std::string& key : std::vector(keys)) {
        auto canonical = schema::encode_key(key, columns);
        if (topic.cdc && topic.cdc->keys) {
            if (auto read = topic.cdc->keys->read(key)) canonical = std::move(read);
        }
        if (canonical && *canonical != key)
            keys.push_back(*std::move(canonical));
        else if (!canonical && !serde::read_frame(key))
            fault = canonical.error();
    }
    return fault;
}

/// SQL and `dlog consume` show decoded keys, so this adds the bytes with which each is stored.
/// Returns false if those are uncertain for some key.
bool add_stored_keys(const node::TopicView& topic, const decoding::TopicSchemasPtr& schemas,
                     std::vector<std::string>& keys) {
    bool is_complete = true;
    for (const std::string& key : std::vector(keys)) {
        if (serde::read_frame(key)) continue;
        if (topic.cdc && topic.cdc->keys) {
            if (auto stored = decoding::stored_key(*topic.cdc->keys, schemas.get(), key))
                keys.push_back(*std::move(stored));
            const auto id = topic.cdc->keys->schema_id();
            is_complete &= !id || (schemas && schemas->key.find(*id) != nullptr);
        } else if (schemas) {
            decoding::TopicSchemas one(topic.topic->name);
            for (const decoding::SchemaVersion& version : schemas->key.versions) {
                one.key.versions = {version};
                auto stored = decoding::encode_key(one, key);
                // JSON has many spellings, and a key does not name its Protobuf message.
                is_complete &= stored && version.codec.type() != serde::SchemaType::kJson &&
                               version.codec.messages().size() <= 1;
                if (stored) keys.push_back(*std::move(stored));
            }
        }
    }
    // Each schema that the key has had gives it other bytes.
    const KeyPrefixes& prefixes = topic.config.compaction_strategy.key_prefixes;
    for (const std::string& key : std::vector(keys)) {
        const auto own = std::ranges::find_if(
            prefixes.all, [&](const std::string& prefix) { return key.starts_with(prefix); });
        if (own == prefixes.all.end()) continue;
        for (const std::string& prefix : prefixes.all)
            keys.push_back(prefix + key.substr(own->size()));
    }
    return is_complete;
}

/// Writes a tombstone for each key, so that consumers that keep the latest value see the deletion,
/// and compaction removes the unreadable records.
port::Task<ErrorCode> write_deletions(node::Core* core, const node::TopicView* topic,
                                      std::vector<std::string> keys, Instant deadline) {
    record::BatchBuilder builder({});
    const Timestamp now = core->shard.wall_now();
    for (const std::string& key : keys) builder.append(now, as_bytes(key), std::nullopt);
    const auto batch = builder.build();
    if (!batch) co_return ErrorCode::kUnknownServerError;
    // A client may have chosen any partition for a key.
    for (std::int32_t i = 0; i < topic->partition_count(); ++i) {
        const ErrorCode code = co_await control::append_anywhere(
            core, topic->topic->id, PartitionId(i), Buffer::copy_of(batch->view()), deadline);
        if (code != ErrorCode::kNone) co_return code;
    }
    co_return ErrorCode::kNone;
}

/// Sets `obstacle` if a key may be stored with other bytes than those that are forgotten.
port::Task<ForgetKeysResponse> forget(node::Core* core, const node::TopicView* topic,
                                      std::vector<std::string> keys, Instant deadline,
                                      std::string* obstacle) {
    const std::string stem(subjects::subject_stem(*topic));
    const auto found =
        co_await core->part<subjects::TopicSubjects>().find(stem, subjects::Freshness::kLocal);
    const decoding::TopicSchemasPtr schemas = found.value_or(nullptr);
    if (const std::string fault = add_canonical_keys(*topic, keys);
        !fault.empty() && !topic->is_hidden()) {
        *obstacle = "A key names no row (" + fault +
                    "), so only records with exactly its bytes are forgotten.";
    }
    if (!add_stored_keys(*topic, schemas, keys)) {
        *obstacle = "Keys that were serialized with a schema of subject " + stem +
                    "-key may keep their values. Give the bytes that `dlog consume --raw` prints.";
    }
    if (!found)
        *obstacle = "Keys with a schema may keep their values: " + found.error().message + '.';
    // Duplicate keys would only waste memory.
    sort_unique(keys);
    keyrings::ForgetReply reply =
        co_await node::on(core, &core->other(node::kControllerCore), [&](node::Core& home) {
            return home.part<keyrings::Keyrings>().store().forget(topic->topic->id, keys, deadline);
        });
    ForgetKeysResponse response;
    response.error_code = reply.code;
    if (!reply.message.empty()) response.error_message = std::move(reply.message);
    for (const NodeId node : reply.pending) response.pending_nodes.push_back(node.value);
    if (reply.code != ErrorCode::kNone || !topic->config.cleanup_compact) co_return response;
    // A table rejects a batch that has a key with another spelling.
    const std::vector<schema::Column>& columns = topic->descriptor().schema.columns;
    std::erase_if(
        keys, [&](const std::string& key) { return !is_row_key(*topic, schemas, columns, key); });
    if (keys.empty()) co_return response;
    response.error_code = co_await write_deletions(core, topic, std::move(keys), deadline);
    if (response.error_code != ErrorCode::kNone) {
        response.error_message =
            "The values are forgotten, but the tombstones could not be written to every partition.";
    }
    co_return response;
}

}  // namespace

port::Task<Response> handle_forget_keys(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<ForgetKeysRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!co_await learn_latest_holds(&core))
        co_return reject_all<ForgetKeysResponse>(request, ErrorCode::kNotEnoughReplicas);
    const node::MetadataPtr view = core.view;
    ForgetKeysResponse response;
    const NamedTopic named = find_topic(request, *view, body->topic);
    const bool is_denied = named.error == ErrorCode::kTopicAuthorizationFailed;
    Erasure erasure;
    if (named.topic != nullptr) erasure.topics.push_back(named.topic);
    if (!is_denied) add_hidden_topics(request, *view, body->topic, erasure);
    const auto& [topics, obstacle] = erasure;
    if (topics.empty() && obstacle.empty()) {
        response.error_code = named.error;
        co_return respond(request, response);
    }
    std::string fault = topics.empty() ? obstacle : fault_of(*topics.front(), *body);
    if (!fault.empty()) {
        response.error_code = ErrorCode::kInvalidRequest;
        response.error_message = std::move(fault);
        co_return respond(request, response);
    }
    std::vector<std::string> keys;
    for (const auto& one : body->keys) keys.emplace_back(as_text(one.key));
    const Duration patience =
        std::min(milliseconds(std::max(body->timeout_ms, 0)), kRequestTimeoutMax);
    const Instant deadline = core.ports.clock.now() + patience;
    for (const node::TopicView* const topic : topics) {
        ForgetKeysResponse one = co_await forget(&core, topic, keys, deadline, &erasure.obstacle);
        response.pending_nodes.insert(response.pending_nodes.end(), one.pending_nodes.begin(),
                                      one.pending_nodes.end());
        // A dropped topic may have expired meanwhile, together with its keys.
        const bool has_expired =
            topic != named.topic && core.view->find(topic->topic->id) == nullptr;
        if (has_expired || response.error_code != ErrorCode::kNone) continue;
        response.error_code = one.error_code;
        if (one.error_message) response.error_message = std::move(one.error_message);
    }
    sort_unique(response.pending_nodes);
    // After a site failover, the active cluster still has the keys.
    const bool is_copy = named.topic != nullptr && named.topic->config.is_copy;
    if (response.error_code == ErrorCode::kNone && !is_copy &&
        !node::may_acknowledge_writes(core)) {
        response.error_code = ErrorCode::kPolicyViolation;
        response.error_message =
            "The keys are forgotten in this cluster only, which has no site lease. "
            "Repeat the request at the active cluster.";
    }
    if (response.error_code == ErrorCode::kNone && !obstacle.empty()) {
        response.error_code = ErrorCode::kInvalidRequest;
        response.error_message = obstacle + " All other values of these keys are forgotten.";
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
