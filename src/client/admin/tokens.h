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
    std::string password;  ///< Kafka's HMAC, in base64. It is the password for a sign-in with `id`.
    std::string owner;
    std::string requester;
    std::vector<std::string> renewers;
    Timestamp expires;
    Timestamp ends;  ///< It cannot be renewed beyond this.
};

struct TokenWish {
    std::string owner = {};  ///< Empty: the user who asks.
    std::vector<std::string> renewers = {};
    std::int64_t lifetime_ms = -1;  ///< -1: as long as the cluster allows.
};
[[nodiscard]] port::Task<Result<DelegationToken>> create_token(Cluster& cluster, TokenWish wish,
                                                               Instant deadline);
/// Returns the tokens that the client may see.
[[nodiscard]] port::Task<Result<std::vector<DelegationToken>>> describe_tokens(Cluster& cluster,
                                                                               Instant deadline);
/// Returns the new time of expiry. `password` is that of the DelegationToken.
[[nodiscard]] port::Task<Result<Timestamp>> renew_token(Cluster& cluster, std::string password,
                                                        Instant deadline);
/// Ends the token at once.
[[nodiscard]] port::Task<Result<void>> expire_token(Cluster& cluster, std::string password,
                                                    Instant deadline);

}  // namespace dlog::client
