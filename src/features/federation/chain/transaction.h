/// A transaction: one action of an account, with the signatures that authorize it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/buffer.h"
#include "federation/chain/charter.h"

namespace dlog::chain {

struct Transaction {
    std::string chain_id;
    std::string account;
    /// The account's nonce. It is 0 in the actions that a member's process takes automatically.
    std::int64_t nonce = 0;
    std::string action = {};  ///< A name that `find_action` knows.
    std::vector<std::string> arguments = {};
    Buffer data = {};  ///< A storage proof, or evidence.
    std::map<PublicKey, Signature> signatures = {};

    auto fields(this auto& self) {
        return std::tie(self.chain_id, self.account, self.nonce, self.action, self.arguments,
                        self.data, self.signatures);
    }

    /// Covers everything but the signatures.
    [[nodiscard]] Hash id() const;
    void sign(const PrivateKey& key);
    /// Checks that at least `threshold` of `keys` have signed, and that nobody else has.
    [[nodiscard]] Result<void> verify(const std::vector<PublicKey>& keys,
                                      std::int64_t threshold) const;
    /// The action and its arguments, quoted as for a shell: append 'a b' key
    [[nodiscard]] std::string command() const;

    /// The form that signers pass around and the RPC accepts. It has no `data`.
    [[nodiscard]] std::string to_json() const;
    [[nodiscard]] static Result<Transaction> from_json(std::string_view text);
};

}  // namespace dlog::chain
