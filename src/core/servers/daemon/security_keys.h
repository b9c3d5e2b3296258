/// The parts of `config_keys` that configure authentication, proofs and encryption.
#pragma once

#include <vector>

#include "daemon/config_keys.h"

namespace dlog::daemon {

[[nodiscard]] std::vector<ConfigKey> authentication_keys();
[[nodiscard]] std::vector<ConfigKey> ldap_keys();
[[nodiscard]] std::vector<ConfigKey> key_management_keys();
[[nodiscard]] std::vector<ConfigKey> sso_keys();

}  // namespace dlog::daemon
