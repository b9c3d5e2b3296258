/// The trusted issuers of authentication tokens: fixed validation rules, and keys that are
/// refreshed.
#pragma once

#include <memory>
#include <mutex>
#include <utility>

#include "sasl/token.h"

namespace dlog::node {

/// Shared by all cores. A separate refresher fetches the keys.
class TokenIssuers {
  public:
    explicit TokenIssuers(sasl::TokenRules rules) : rules_(std::move(rules)) {}

    [[nodiscard]] const sasl::TokenRules& rules() const { return rules_; }

    using Keys = std::shared_ptr<const sasl::KeySet>;
    /// The set is empty until the first keys have been fetched.
    [[nodiscard]] Keys keys() const {
        const std::lock_guard lock(mutex_);
        return keys_;
    }
    void replace(sasl::KeySet keys) {
        auto made = std::make_shared<const sasl::KeySet>(std::move(keys));
        const std::lock_guard lock(mutex_);
        keys_ = std::move(made);
        is_asked_ = false;
    }

    /// Requests a refresh, because a client presented a token with an unknown key.
    void request_refresh() {
        const std::lock_guard lock(mutex_);
        is_asked_ = true;
    }
    /// Returns true if a refresh was requested since the last call.
    [[nodiscard]] bool take_refresh_request() {
        const std::lock_guard lock(mutex_);
        return std::exchange(is_asked_, false);
    }

  private:
    const sasl::TokenRules rules_;
    mutable std::mutex mutex_;
    Keys keys_ = std::make_shared<const sasl::KeySet>();
    bool is_asked_ = false;
};

}  // namespace dlog::node
