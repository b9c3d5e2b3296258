/// Lists of a cluster's users, roles and ACLs, and their JSON encoding.
#pragma once

#include <string>
#include <vector>

#include "access/rule.h"

namespace dlog::access {

struct Membership {
    std::string role;
    std::string member;  ///< such as `User:ann`

    bool operator==(const Membership&) const = default;
};

struct Entries {
    std::vector<std::string> users = {};  ///< users with a password stored in the cluster
    std::vector<std::string> roles = {};
    std::vector<Membership> members = {};
    std::vector<Rule> rules = {};

    bool operator==(const Entries&) const = default;
};

/// The effect of one request. The audit log records it, so that earlier privileges can be
/// reconstructed.
struct Change {
    Entries added = {};
    Entries removed = {};

    bool operator==(const Change&) const = default;
};

/// Encodes an ACL in the format of `dlog acl list --json`.
[[nodiscard]] std::string rule_json(const Rule& rule);
/// Returns {"added":{"users":[…],"roles":[…],"members":[…],"rules":[…]},"removed":{…}}. Empty lists
/// are omitted.
[[nodiscard]] std::string change_json(const Change& change);

}  // namespace dlog::access
