/// The users, roles and rules of a cluster as lists, and their JSON.
#pragma once

#include <string>
#include <vector>

#include "access/rule.h"

namespace dlog::access {

struct Membership {
    std::string role;
    std::string member;  ///< as `User:ann`

    bool operator==(const Membership&) const = default;
};

struct Entries {
    std::vector<std::string> users = {};  ///< who have a password at the cluster
    std::vector<std::string> roles = {};
    std::vector<Membership> members = {};
    std::vector<Rule> rules = {};

    bool operator==(const Entries&) const = default;
};

/// The effect of one request. The audit has it, so that earlier rights can be worked out.
struct Change {
    Entries added = {};
    Entries removed = {};

    bool operator==(const Change&) const = default;
};

/// As `dlog acl list --json` prints it.
[[nodiscard]] std::string rule_json(const Rule& rule);
/// {"added":{"users":[…],"roles":[…],"members":[…],"rules":[…]},"removed":{…}}, without the lists
/// that are empty.
[[nodiscard]] std::string change_json(const Change& change);

}  // namespace dlog::access
