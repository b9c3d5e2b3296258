#include "proofs/cli/log_keys.h"

#include <utility>

#include "base/result.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "client/cluster.h"
#include "merkle/key_chain.h"
#include "protocol/messages/rotate_log_key.h"

namespace dlog::cli {

using port::Task;
using protocol::ErrorCode;

namespace {

/// The request is not idempotent: a retry could create a second key. It is retried only after
/// kNotController, when no key was created.
Task<client::Result<protocol::RotateLogKeyResponse>> request_key_rotation(Session* session) {
    client::Cluster& cluster = session->cluster;
    const Instant deadline = session->deadline();
    for (Backoff backoff;;) {
        DLOG_CO_TRY_ASSIGN(const client::ConnectionPtr connection,
                           co_await cluster.any_connection());
        DLOG_CO_TRY_ASSIGN(auto answer, co_await connection->call(protocol::RotateLogKeyRequest(),
                                                                  {.deadline = deadline}));
        if (answer->error_code != ErrorCode::kNotController) co_return std::move(answer.message);
        if (!co_await cluster.pause(backoff, deadline)) co_return std::move(answer.message);
    }
}

Task<int> rotate(Session& session) {
    const auto response = co_await request_key_rotation(&session);
    if (!response) co_return tell(response.error());
    if (response->error_code != ErrorCode::kNone) {
        co_return tell(kFailed, response->error_message.value_or("the key was not rotated"));
    }
    static_cast<void>(write_out("The cluster signs with " + response->key + "\n"));
    co_return kOk;
}

}  // namespace

int rotate_key(const Invocation& invocation) {
    return run_session(invocation, [](Session& session) { return rotate(session); });
}

Task<void> follow_keys(const std::vector<Fetch>* nodes, merkle::Trust* trust) {
    for (const Fetch& node : *nodes) {
        const auto text = co_await node("keys");
        if (!text) continue;
        if (const auto chain = merkle::KeyChain::parse(*text)) {
            merkle::trust_successors(*trust, *chain);
        }
    }
}

merkle::VerifierKey signing_key_of(const std::string& checkpoint, const merkle::Trust& trust) {
    const auto opened = merkle::open_checkpoint(checkpoint, trust);
    if (!opened) return trust.logs.front();
    // Return the cluster-wide key, not its form for this one log. That form could not verify the
    // checkpoints of a log that replaces this one, so the replacement could not be proven.
    const auto has_signed = [&](const merkle::VerifierKey& key) {
        const auto named = key.for_origin(opened->checkpoint.origin);
        return named && *named == opened->log_key;
    };
    for (const merkle::VerifierKey& key : trust.logs)
        if (has_signed(key)) return key;
    for (const merkle::RetiredKey& old : trust.retired)
        if (has_signed(old.key)) return old.key;
    return opened->log_key;
}

}  // namespace dlog::cli
