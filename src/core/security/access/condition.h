/// The condition of an ACL: a CEL expression over the caller and the resource
/// (docs/guides/cluster/security.md).
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "access/principal.h"
#include "cel/program.h"

namespace dlog::access {

/// Returns the start of a claim with this name in `Caller::claims`: `"team":`.
[[nodiscard]] std::string claim_key(std::string_view name);

/// The variables are `user` (`name`, `groups`, `address`, `claims`) and `resource` (`name`).
///
/// - The result depends only on `inputs` and the resource name, not on the time or on other state.
/// - An attribute that the caller lacks is an error, which no expression can tell from a value:
///   `has(user.claims.x)` fails too. An error never allows, so losing an attribute, as a delegation
///   token or a stored caller does, cannot gain a privilege.
///
/// It is immutable, so any thread may use it.
class Condition {
  public:
    /// Accepts any text, because replay must not drop a DENY. An invalid condition always fails.
    explicit Condition(std::string_view text);

    /// Says why the text is invalid, or is empty.
    [[nodiscard]] const std::string& error() const { return error_; }
    /// Without a `resource`, it fails unless the result is the same for all resources.
    [[nodiscard]] std::expected<bool, std::string> test(
        const Caller& caller, std::optional<std::string_view> resource) const;

    [[nodiscard]] bool reads_resource() const;
    /// The `claim_key` of each claim that it can read.
    [[nodiscard]] const std::vector<std::string>& claim_keys() const { return claim_keys_; }
    /// Returns the caller with only the attributes that this condition can read.
    [[nodiscard]] Caller inputs(const Caller& caller) const;

  private:
    class Scope;

    /// Records the attributes that `text` names.
    [[nodiscard]] std::expected<void, std::string> find_attributes(std::string_view text);

    std::optional<cel::Program> program_;
    std::string error_;
    /// The members of `user` that it can read.
    std::vector<std::string> attributes_;
    std::vector<std::string> claim_keys_;
};

}  // namespace dlog::access
