/// ExportSecrets, ImportSecrets and CopyKeyring: credentials and keys for backups and mirrors. No
/// ACL grants access to them, because deleting the ACL would not revoke the copied secrets.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "control/controller.h"
#include "kafka/authorization.h"
#include "kafka/handlers/respond.h"
#include "metadata/imported_secrets.h"
#include "metadata/mirror_source.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/clock.h"
#include "proofs/node/handlers.h"
#include "proofs/node/keyrings/keyrings.h"
#include "proofs/node/ledger/key_transfer.h"
#include "protocol/messages/copy_keyring.h"
#include "protocol/messages/export_secrets.h"
#include "protocol/messages/import_secrets.h"

namespace dlog::kafka {

namespace {

using metadata::Rejection;
using protocol::CopyKeyringRequest;
using protocol::CopyKeyringResponse;
using protocol::ErrorCode;
using protocol::ExportSecretsResponse;
using protocol::ImportSecretsRequest;
using protocol::ImportSecretsResponse;

/// All changes of a request are one batch of the metadata log.
constexpr std::size_t kCredentialsMax = 1'000;

template <class Message>
Response reject_secrets_request(const Request& request, ErrorCode code, std::string text) {
    Message response;
    response.error_code = code;
    response.error_message = std::move(text);
    return respond(request, response);
}

template <class Message>
Response reject_other_users(const Request& request) {
    return reject_secrets_request<Message>(request, ErrorCode::kClusterAuthorizationFailed,
                                           "Only super users may copy credentials and keys.");
}

metadata::ScramCredentialRecord record_of(const ImportSecretsRequest::ImportedCredential& one) {
    metadata::ScramCredentialRecord record;
    record.user = one.user;
    record.mechanism = one.mechanism;
    record.iterations = one.iterations;
    record.salt = as_text(one.salt);
    record.stored_key = as_text(one.stored_key);
    record.server_key = as_text(one.server_key);
    return record;
}

bool differ_in_user(const metadata::State& one, const metadata::State& other,
                    const std::string& user) {
    const auto* const first = one.scram_users().find(user);
    const auto* const second = other.scram_users().find(user);
    return first == nullptr || second == nullptr ? first != second : *first != *second;
}

/// The number of signing keys that the cluster has had. An empty id means this cluster.
std::size_t key_count(const metadata::State& state, const std::string& cluster_id) {
    if (cluster_id.empty()) {
        return 1 + (state.log_keys() == nullptr ? 0 : state.log_keys()->notes.size());
    }
    const auto found = state.adopted_keys().find(cluster_id);
    return found == state.adopted_keys().end() ? 0 : 1 + found->second->keys.notes.size();
}

ImportSecretsResponse results_of(const metadata::ImportSecrets& secrets,
                                 const std::vector<Rejection>& rejections,
                                 const metadata::State& before, const metadata::State& after) {
    ImportSecretsResponse response;
    for (std::size_t i = 0; i < rejections.size(); ++i) {
        auto& result = response.results.emplace_back();
        result.error_code = rejections[i].code;
        if (rejections[i].code != ErrorCode::kNone) {
            result.error_message = rejections[i].message;
        } else if (i < secrets.credentials.size()) {
            result.is_changed = differ_in_user(before, after, secrets.credentials[i].user);
        } else {
            const std::string& cluster = secrets.keys[i - secrets.credentials.size()].cluster_id;
            result.is_changed = key_count(before, cluster) != key_count(after, cluster);
        }
    }
    return response;
}

/// Runs on the controller's core.
port::Task<keyrings::CopiedKeyring> copy_keyring(node::Core& home, TopicId topic,
                                                 const CopyKeyringRequest& asked) {
    keyrings::KeyringStore& store = home.part<keyrings::Keyrings>().store();
    const Instant deadline =
        home.ports.clock.now() +
        std::min(milliseconds(std::max(asked.timeout_ms, 0)), kRequestTimeoutMax);
    if (asked.keyring.empty()) return store.export_keyring(topic, asked.known_version, deadline);
    return store.import_keyring(topic, asked.keyring, deadline);
}

}  // namespace

port::Task<Response> handle_export_secrets(Request request) {
    const auto body = decode_request<protocol::ExportSecretsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    note_subject(request, "cluster:" + std::string(access::kClusterName));
    if (!is_super(request)) co_return reject_other_users<ExportSecretsResponse>(request);
    const auto keys = ledger::export_keys(*request.core);
    if (!keys) {
        co_return reject_secrets_request<ExportSecretsResponse>(
            request, ErrorCode::kUnknownServerError, keys.error());
    }
    ExportSecretsResponse response;
    for (const ledger::KeyTexts& key : *keys) {
        response.keys.push_back({.chain = as_bytes(key.chain), .private_key = key.private_key});
    }
    request.core->view->state().scram_users().visit_all(
        [&](std::string_view user, const metadata::ScramCredentials& credentials) {
            for (const auto& [mechanism, credential] : credentials) {
                response.credentials.push_back(
                    {.user = std::string(user),
                     .mechanism = static_cast<std::int8_t>(mechanism),
                     .iterations = static_cast<std::int32_t>(credential.iterations),
                     .salt = ByteView(credential.salt),
                     .stored_key = ByteView(credential.stored_key),
                     .server_key = ByteView(credential.server_key)});
            }
            return true;
        });
    co_return respond(request, response);
}

port::Task<Response> handle_import_secrets(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<ImportSecretsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!is_super(request)) co_return reject_other_users<ImportSecretsResponse>(request);
    if (body->credentials.size() > kCredentialsMax || body->keys.size() > 1) {
        co_return reject_secrets_request<ImportSecretsResponse>(
            request, ErrorCode::kInvalidRequest,
            "A request may contain at most one key and " + std::to_string(kCredentialsMax) +
                " credentials.");
    }
    metadata::ImportSecrets secrets;
    for (const auto& one : body->credentials) {
        note_user(request, one.user);
        secrets.credentials.push_back(record_of(one));
    }
    for (const auto& one : body->keys) {
        auto key = ledger::check_imported_key(core, as_text(one.chain), one.private_key);
        if (!key) {
            co_return reject_secrets_request<ImportSecretsResponse>(
                request, ErrorCode::kInvalidRequest, "The key was rejected: " + key.error() + ".");
        }
        note_subject(request, "key:" + key->key.first_key);
        secrets.keys.push_back(*std::move(key));
    }
    const node::MetadataPtr before = core.view;
    const std::vector<Rejection> rejections = co_await control::change(core, secrets);
    auto response = results_of(secrets, rejections, before->state(), core.view->state());
    // A mirror repeats its imports, so imports that change nothing are not audited.
    note_dry_run(request, std::ranges::all_of(response.results, [](const auto& result) {
                     return result.error_code == ErrorCode::kNone && !result.is_changed;
                 }));
    co_return respond(request, response);
}

port::Task<Response> handle_copy_keyring(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<CopyKeyringRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const bool is_import = !body->keyring.empty();
    note_subject(request, "topic:" + body->topic);
    note_subject(request, is_import ? "keyring:import" : "keyring:export");
    if (!is_super(request)) co_return reject_other_users<CopyKeyringResponse>(request);
    const node::TopicView* const topic =
        core.view->find(addressed_name(request, *core.view, body->topic));
    if (topic == nullptr) {
        co_return reject_all<CopyKeyringResponse>(request, ErrorCode::kUnknownTopicOrPartition);
    }
    if (!topic->config.encrypts_values) {
        co_return reject_secrets_request<CopyKeyringResponse>(
            request, ErrorCode::kInvalidRequest, "The topic's values are not encrypted.");
    }
    // Merging an imported keyring destroys keys immediately, which is safe only while no node
    // encrypts with them.
    const std::string_view source = metadata::mirror_source_of(topic->topic->configs);
    if (is_import && (source.empty() || source != body->source)) {
        co_return reject_secrets_request<CopyKeyringResponse>(
            request, ErrorCode::kPolicyViolation,
            "The topic's mirror.source does not match this source.");
    }
    const TopicId id = topic->topic->id;
    keyrings::CopiedKeyring copied =
        co_await node::on(&core, &core.other(node::kControllerCore),
                          [&](node::Core& home) { return copy_keyring(home, id, *body); });
    if (copied.code != ErrorCode::kNone) {
        co_return reject_secrets_request<CopyKeyringResponse>(request, copied.code,
                                                              std::move(copied.message));
    }
    // A response without the keyring discloses no secret, so it is not audited.
    note_dry_run(request, !is_import && copied.bytes.empty());
    CopyKeyringResponse response;
    response.version = std::move(copied.version);
    response.keyring = ByteView(copied.bytes);
    co_return respond(request, response);
}

}  // namespace dlog::kafka
