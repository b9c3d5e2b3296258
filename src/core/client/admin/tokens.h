/// Functions that create, list, renew and expire delegation tokens (KIP-48, KIP-373).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

/// Principals have the form `User:ann`.
struct DelegationToken {
    std::string id;
    std::string password;  ///< The token's HMAC in base64, used to authenticate as `id`.
    std::string owner;
    std::string requester;
    std::vector<std::string> renewers;
    Timestamp expires;
    Timestamp ends;  ///< The token cannot be renewed beyond this time.
};

struct TokenOptions {
    std::string owner = {};  ///< Empty: the requesting user.
    std::vector<std::string> renewers = {};
    std::int64_t lifetime_ms = -1;  ///< -1: as long as the cluster allows.
};
[[nodiscard]] port::Task<Result<DelegationToken>> create_token(Cluster& cluster, TokenOptions wish,
                                                               Instant deadline);
/// Returns the tokens that the client may see.
[[nodiscard]] port::Task<Result<std::vector<DelegationToken>>> describe_tokens(Cluster& cluster,
                                                                               Instant deadline);
/// Returns the new expiry time. `password` is `DelegationToken::password`.
[[nodiscard]] port::Task<Result<Timestamp>> renew_token(Cluster& cluster, std::string password,
                                                        Instant deadline);
/// Expires the token immediately.
[[nodiscard]] port::Task<Result<void>> expire_token(Cluster& cluster, std::string password,
                                                    Instant deadline);

}  // namespace dlog::client
