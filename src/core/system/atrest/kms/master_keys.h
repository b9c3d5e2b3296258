/// The master keys that `encryption.key` names (docs/guides/cluster/encryption-at-rest.md).
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "atrest/master_key.h"
#include "port/ports.h"

namespace dlog::kms {

/// Parses a comma-separated list of key URIs, without contacting any service. `ports` are those of
/// core 0, with an unencrypted disk. `hsm_program` is the path of `dlog-pkcs11`.
[[nodiscard]] std::expected<atrest::MasterKeys, std::string> parse_master_keys(
    const port::Ports& ports, std::string_view uris, const std::string& hsm_program);

}  // namespace dlog::kms
