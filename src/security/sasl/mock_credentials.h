/// False credentials for users and tokens that do not exist. They look like those that do, so that
/// nobody learns from a sign-in that fails which names there are.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "base/bytes.h"
#include "sasl/scram_credential.h"

namespace dlog::sasl {

/// The length of the salts that dlog makes for users, and for delegation tokens.
inline constexpr std::size_t kSaltBytes = 32;
inline constexpr std::size_t kTokenSaltBytes = 16;

/// Returns a credential that fits no password. It has a salt of the same kind and as many
/// iterations as one of `examples`, which are those of users; without any it is as dlog makes them.
/// `key` is a secret of the cluster: with it a name always gets the same credential. If an example
/// is added, most names keep theirs.
[[nodiscard]] ScramCredential disguise(ScramMechanism mechanism, std::string_view name,
                                       ByteView key,
                                       std::span<const ScramCredential* const> examples);

/// The false credential of a delegation token. It takes as long as a real one, which is made anew
/// at each sign-in.
[[nodiscard]] ScramCredential disguise_token(ScramMechanism mechanism, std::string_view id,
                                             ByteView key);

}  // namespace dlog::sasl
