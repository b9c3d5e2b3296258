/// The request handling of a witness (c2sp.org/tlog-witness). It cosigns a log's checkpoint if that
/// is consistent with the last one it signed. The caller persists the state.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "base/time.h"
#include "merkle/checkpoint.h"
#include "merkle/keys.h"

namespace dlog::merkle {

/// An HTTP response.
struct WitnessResponse {
    int status = 200;
    std::string content_type = "text/plain; charset=utf-8";
    std::string body = {};
    /// The checkpoint that was just signed, or empty. It must be on stable storage before the
    /// response is sent.
    std::string signed_checkpoint = {};
    /// A checkpoint with a valid log signature that the request does not prove consistent with the
    /// last one. If both have the same size, they prove that the log has presented two histories.
    /// The caller should keep it for investigation.
    std::string other_checkpoint = {};
};

/// Returns the log that an `add-checkpoint` request refers to, or the response that rejects the
/// request.
[[nodiscard]] std::expected<std::string, WitnessResponse> find_origin(std::string_view request);

/// Handles an `add-checkpoint` request. `latest` is the last checkpoint signed for this log, or
/// empty. No other request for the log may be handled until this one's result is persisted. `logs`
/// are the logs that the witness follows. The checkpoint names its own hash function.
[[nodiscard]] WitnessResponse answer_add_checkpoint(std::string_view request,
                                                    std::string_view latest, const Trust& logs,
                                                    const SignerKey& key, Timestamp now);

}  // namespace dlog::merkle
