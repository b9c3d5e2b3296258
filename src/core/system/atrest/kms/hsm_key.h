/// A key in a hardware security module, which `dlog-pkcs11` uses on the node's behalf.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "atrest/kms/hsm_protocol.h"
#include "subprocess/subprocess.h"

namespace dlog::kms {

/// Checks a PKCS#11 URI (RFC 7512) without contacting the module. A valid one contains no PIN.
[[nodiscard]] std::expected<void, std::string> check_pkcs11_uri(std::string_view uri);

/// Belongs to core 0. Await `stop` before destruction.
class HsmKey {
  public:
    /// `program` is the path of `dlog-pkcs11`.
    HsmKey(const port::Ports& ports, std::string program, std::string uri);

    [[nodiscard]] port::Task<std::expected<std::string, std::string>> call(HsmOperation operation,
                                                                           std::string input);
    [[nodiscard]] port::Task<void> stop() { return process_.stop(); }

  private:
    subprocess::Subprocess process_;
    bool has_wrong_pin_ = false;
};

}  // namespace dlog::kms
