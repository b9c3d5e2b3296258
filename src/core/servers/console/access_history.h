/// Reconstructs the users, roles and ACLs of an earlier time, by undoing the changes that the audit
/// log has recorded since then. Performs no I/O.
#pragma once

#include <expected>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "access/entries.h"
#include "access/rules.h"
#include "metadata/state.h"
#include "sasl/json.h"

namespace dlog::console {

/// The users, roles and ACLs at one point in time.
struct Access {
    explicit Access(const metadata::State& state);

    /// Undoes one change. Changes must be undone from newest to oldest.
    void take_back(const access::Change& change);

    access::Rules rules;
    std::set<std::string> users;
};

/// The inverse of `access::rule_json`. Returns an error message for an invalid ACL.
[[nodiscard]] std::expected<access::Rule, std::string> rule_in(const sasl::Json& json);

/// Returns the access change in an audit event, which is empty for most events. Returns nothing if
/// the event lacks the details, because the change was too large.
[[nodiscard]] std::optional<access::Change> change_in(std::string_view event);

}  // namespace dlog::console
