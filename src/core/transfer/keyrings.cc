#include "transfer/keyrings.h"

#include <utility>

#include "base/reserved_name.h"
#include "base/result.h"
#include "integrity/sealing/keyring.h"
#include "port/clock.h"
#include "protocol/messages/copy_keyring.h"

namespace dlog::transfer {

using port::Task;
using protocol::CopyKeyringRequest;
using protocol::CopyKeyringResponse;
using protocol::ErrorCode;

namespace {

client::Error error_of(const CopyKeyringResponse& response, const std::string& topic) {
    // A caller that addresses the topic by its id knows the name, and reports it.
    const std::string subject =
        topic.starts_with(kReservedNamePrefix) ? "the topic" : "topic " + topic;
    if (response.error_code == ErrorCode::kClusterAuthorizationFailed) {
        return {.kind = client::ErrorKind::kRefused,
                .code = response.error_code,
                .detail = subject +
                          " is encrypted, and only super users may copy its keyring: authenticate "
                          "as one, or connect through the socket in a node's data directory"};
    }
    std::string detail = "the keyring of " + subject;
    if (response.error_message) detail += ": " + *response.error_message;
    return client::broker_error(response.error_code, std::move(detail));
}

/// A node with stale metadata may not know a new topic or setting yet, so those two errors are
/// retried a few times.
Task<Result<client::RawResponse<CopyKeyringResponse>>> ask(client::Cluster* cluster,
                                                           CopyKeyringRequest request,
                                                           Instant deadline) {
    Backoff backoff;
    for (int tries = 1;; ++tries) {
        request.timeout_ms = client::wire_ms(deadline - cluster->ports().clock.now());
        DLOG_CO_TRY_ASSIGN(auto answer, co_await cluster->call_any(request, deadline));
        const ErrorCode code = answer->error_code;
        if (code == ErrorCode::kNone) co_return answer;
        const bool may_be_late =
            code == ErrorCode::kUnknownTopicOrPartition || code == ErrorCode::kPolicyViolation;
        const bool may_pass = may_be_late ? tries < cluster->config().unknown_topic_tries
                                          : protocol::is_retriable(code);
        if (!may_pass || !co_await cluster->pause(backoff, deadline)) {
            co_return std::unexpected(error_of(answer.message, request.topic));
        }
    }
}

Result<sealing::Keyring> decode(ByteView bytes) {
    auto keyring = sealing::Keyring::decode(bytes);
    if (!keyring) return refused("the keyring is corrupt: " + keyring.error());
    return *std::move(keyring);
}

}  // namespace

Task<Result<ExportedKeyring>> export_keyring(client::Cluster& cluster, std::string topic,
                                             std::string known_version, Instant deadline) {
    CopyKeyringRequest request;
    request.topic = std::move(topic);
    request.known_version = std::move(known_version);
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await ask(&cluster, std::move(request), deadline));
    ExportedKeyring exported{.version = answer->version};
    if (!answer->keyring.empty()) exported.bytes = answer.frame.slice_of(answer->keyring);
    co_return exported;
}

Task<Result<void>> import_keyring(client::Cluster& cluster, std::string topic, std::string source,
                                  Buffer keyring, Instant deadline) {
    // The node would interpret a request with an empty keyring as an export.
    if (keyring.empty()) co_return refused("the keyring of topic " + topic + " is empty");
    CopyKeyringRequest request;
    request.topic = std::move(topic);
    request.source = std::move(source);
    request.keyring = keyring.view();
    DLOG_CO_TRY(co_await ask(&cluster, std::move(request), deadline));
    co_return Result<void>();
}

Result<Buffer> merge_keyrings(ByteView one, ByteView other) {
    DLOG_TRY_ASSIGN(sealing::Keyring merged, decode(one));
    DLOG_TRY_ASSIGN(const sealing::Keyring second, decode(other));
    merged.merge(second);
    return Buffer::copy_of(merged.encode());
}

}  // namespace dlog::transfer
