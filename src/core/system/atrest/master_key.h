/// A key outside DLog that wraps the secrets of key files.
#pragma once

#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "crypto/envelope/data_keys.h"
#include "port/task.h"

namespace dlog::atrest {

/// Belongs to core 0. Errors are messages without a final period.
class MasterKey {
  public:
    virtual ~MasterKey() = default;
    /// One line that contains no secret.
    [[nodiscard]] virtual std::string name() const = 0;
    /// Returns one line of text.
    virtual port::Task<std::expected<std::string, std::string>> wrap(envelope::Secret secret) = 0;
    /// `wrapped` is untrusted.
    virtual port::Task<std::expected<envelope::Secret, std::string>> unwrap(
        std::string wrapped) = 0;
};

/// The first key wraps, and all are tried for unwrapping. Empty if encryption is off.
using MasterKeys = std::vector<std::shared_ptr<MasterKey>>;

}  // namespace dlog::atrest
