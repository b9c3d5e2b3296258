/// Delegation tokens (KIP-48, KIP-373): expiring credentials that let applications act on behalf of
/// a user.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "access/prefix_map.h"
#include "base/bytes.h"
#include "base/time.h"
#include "crypto/digest/hash.h"
#include "metadata/controller.h"
#include "sasl/scram_credential.h"

namespace dlog::metadata {

/// The maximum number of unexpired tokens per owner.
inline constexpr std::size_t kTokensPerOwnerMax = 1'000;
inline constexpr std::size_t kRenewersMax = 100;

/// Principals are written like `User:ann`.
struct DelegationToken {
    std::string owner;  ///< The user that the token authenticates as.
    std::string requester;
    std::vector<std::string> renewers = {};
    Timestamp issued = {};
    Timestamp expires = {};  ///< Renewal extends this, up to `ends`.
    Timestamp ends = {};

    [[nodiscard]] bool is_good(Timestamp now) const { return now <= expires && now <= ends; }
    /// Returns true if `principal` may renew or expire the token.
    [[nodiscard]] bool is_renewed_by(std::string_view principal) const;

    bool operator==(const DelegationToken&) const = default;
};
using DelegationTokens = access::PrefixMap<DelegationToken>;

/// Token lifetimes. The defaults are the same as in Kafka.
struct TokenTimes {
    Duration most = seconds(7 * 86'400);
    Duration renewal = seconds(86'400);
};

/// The resulting token, and the Kafka error code and message if the request was rejected.
using TokenReply = std::pair<DelegationToken, Rejection>;

struct CreateToken {
    std::string id;  ///< A new random id from `token_id`.
    std::string owner;
    std::string requester;
    std::vector<std::string> renewers = {};
    std::int64_t lifetime_ms = 0;  ///< From the client; 0 or less selects the maximum.
    TokenTimes times = {};
    Timestamp now = {};
};
[[nodiscard]] Decision<TokenReply> decide(const State& state, const CreateToken& request);

/// Identifies the token by its password, which a client must know to change the token.
struct TokenClaim {
    std::string password;
    std::string requester;
    /// True for a super user, who may change any token.
    bool is_super = false;
};

struct RenewToken {
    TokenClaim claim;
    std::int64_t period_ms = 0;  ///< From the client; 0 or less selects the maximum.
    TokenTimes times = {};
    Timestamp now = {};
};
[[nodiscard]] Decision<TokenReply> decide(const State& state, const RenewToken& request);

struct ExpireToken {
    TokenClaim claim;
    std::int64_t period_ms = 0;  ///< From the client; a negative value expires the token now.
    Timestamp now = {};
};
[[nodiscard]] Decision<TokenReply> decide(const State& state, const ExpireToken& request);

/// Makes a token's id from 16 random bytes.
[[nodiscard]] std::string token_id(ByteView random);
/// Returns the token's password, which Kafka calls its HMAC: 64 bytes that only the cluster can
/// compute. Clients authenticate with its base64 form. It starts with the bytes of the id, which
/// are used to look up the token.
[[nodiscard]] digest::Bytes token_password(const State& state, std::string_view id);

/// The SCRAM credential for the token's password. Computing it takes some milliseconds.
[[nodiscard]] sasl::ScramCredential token_credential(const State& state,
                                                     sasl::ScramMechanism mechanism,
                                                     std::string_view id);

[[nodiscard]] DelegationTokenRecord token_record(std::string id, const DelegationToken& token);
[[nodiscard]] DelegationToken token_of(const DelegationTokenRecord& record);

}  // namespace dlog::metadata
