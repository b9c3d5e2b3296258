/// The issuers whose tokens let clients in: rules that stay, and keys that are renewed.
#pragma once

#include <memory>
#include <mutex>
#include <utility>

#include "sasl/token.h"

namespace dlog::node {

/// Used by all cores; somebody else fetches the keys.
class TokenTrust {
  public:
    explicit TokenTrust(sasl::TokenRules rules) : rules_(std::move(rules)) {}

    [[nodiscard]] const sasl::TokenRules& rules() const { return rules_; }

    using Keys = std::shared_ptr<const sasl::KeySet>;
    /// Without a key until the first ones are there.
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

    /// A client showed a token whose key is not known: there may be newer ones.
    void ask_for_newer() {
        const std::lock_guard lock(mutex_);
        is_asked_ = true;
    }
    /// Whether somebody has asked since the last call.
    [[nodiscard]] bool take_question() {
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
