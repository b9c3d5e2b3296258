/// Mock credentials for nonexistent users and tokens. They look real, so a failed authentication
/// does not reveal which names exist.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "base/bytes.h"
#include "sasl/scram_credential.h"

namespace dlog::sasl {

/// The lengths of the salts that dlog generates for users and for delegation tokens.
inline constexpr std::size_t kSaltBytes = 32;
inline constexpr std::size_t kTokenSaltBytes = 16;

/// Returns a credential that matches no password. Its salt format and iteration count imitate one
/// of `examples` (real user credentials), or dlog's defaults if there are none. `key` is a cluster
/// secret that makes the result stable for each name. Adding an example changes the result for few
/// names.
[[nodiscard]] ScramCredential disguise(ScramMechanism mechanism, std::string_view name,
                                       ByteView key,
                                       std::span<const ScramCredential* const> examples);

/// Returns the mock credential of a delegation token. This takes as long as for a real token, whose
/// credential is derived at each authentication.
[[nodiscard]] ScramCredential mock_token(ScramMechanism mechanism, std::string_view id,
                                         ByteView key);

}  // namespace dlog::sasl
