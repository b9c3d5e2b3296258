/// All ACLs and roles of a cluster. Every request is authorized against them.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "access/prefix_map.h"
#include "access/principal.h"
#include "access/rule.h"

namespace dlog::access {

class Condition;

inline constexpr std::string_view kRoleType = "Role";
inline constexpr std::string_view kGroupType = "Group";

/// The node settings that affect authorization in addition to the ACLs.
struct Policy {
    /// These principals bypass the ACLs.
    std::vector<Principal> super_users = {};
    /// If true, everything is allowed while the cluster has no ACLs. Once an ACL exists, whatever
    /// no ACL allows is denied.
    bool is_open_without_rules = false;
};

/// The reason why a request is allowed or denied.
enum class Reason : std::uint8_t {
    kRule,
    kNoRule,        ///< No ACL matches, so the request is denied.
    kOwner,         ///< The node's owner bypasses the ACLs.
    kSuperUser,     ///< A super user bypasses the ACLs.
    kNoRulesAtAll,  ///< Policy::is_open_without_rules.
};

/// The node's owner counts as a super user.
[[nodiscard]] constexpr bool is_super_user(Reason reason) {
    return reason == Reason::kOwner || reason == Reason::kSuperUser;
}

struct Verdict {
    bool is_allowed = false;
    Reason reason = Reason::kNoRule;
    /// The deciding ACL, if the reason is kRule.
    std::optional<Rule> rule = {};
    /// If the request is denied because the evaluation of a condition failed: why, and which.
    std::string error = {};
};

/// A set of names. The map's values are unused.
using NameSet = PrefixMap<std::monostate>;

/// A value type. Copies cost a few pointers and share unchanged data, so every version of the
/// cluster metadata has its own. Any thread may query a copy.
///
/// As in Kafka (KIP-11, KIP-290), DENY overrides ALLOW. Read, Write, Delete and Alter imply
/// Describe, and AlterConfigs implies DescribeConfigs. The ACLs of a role (principal `Role:NAME`)
/// also apply to its members. An ALLOW with a condition applies if that is true, and a DENY unless
/// it is false. No ACL or policy lets a tenant's user leave its namespace (tenant.h).
class Rules {
  public:
    /// `rule` must have passed `check_rule`. Does nothing if the ACL already exists.
    void add(const Rule& rule);
    void remove(const Rule& rule);
    [[nodiscard]] bool contains(const Rule& rule) const;
    [[nodiscard]] std::size_t size() const { return size_; }
    /// The number of ACLs that name neither a principal nor a resource of a tenant.
    [[nodiscard]] std::size_t size_outside_tenants() const { return size_outside_tenants_; }
    /// True only if the same ACLs apply to the caller under `other`. Its cost does not depend on
    /// their number, and it may return false for equal ones.
    [[nodiscard]] bool is_unchanged_for(const Caller& caller, const Rules& other) const;
    /// True only if `other` differs by nothing but changes within other tenants.
    [[nodiscard]] bool is_unchanged_in(std::string_view tenant, const Rules& other) const;
    /// The result is ordered by resource type, principal, resource and host.
    [[nodiscard]] std::vector<Rule> matching(const RuleFilter& filter) const;
    /// Returns the caller with only the claims that some condition reads. Store a caller in this
    /// form, because a token may hold personal data, and kilobytes of it.
    [[nodiscard]] Caller without_unused_claims(Caller caller) const;
    /// Returns the compiled condition of a conditional ACL that this object contains.
    [[nodiscard]] const Condition& condition_of(const Rule& rule) const;

    void add_role(std::string_view role);
    /// Removes the role with its ACLs and memberships.
    void remove_role(std::string_view role);
    /// `member` is a User or Group principal. Does nothing if the role does not exist.
    void add_member(std::string_view role, std::string_view member);
    void remove_member(std::string_view role, std::string_view member);
    /// The roles by name, with their members.
    [[nodiscard]] const PrefixMap<NameSet>& roles() const { return roles_; }
    /// Returns the roles that the caller has directly or through groups, sorted and deduplicated.
    [[nodiscard]] std::vector<std::string> roles_of(const Caller& caller) const;
    /// Returns why the caller bypasses the ACLs, or kNoRule if it is subject to them.
    [[nodiscard]] Reason without_rules(const Policy& policy, const Caller& caller) const;

    [[nodiscard]] bool may(const Policy& policy, const Caller& caller, Operation operation,
                           ResourceType type, std::string_view name) const;
    /// Like `may`, but also returns the reason. Slower.
    [[nodiscard]] Verdict verdict(const Policy& policy, const Caller& caller, Operation operation,
                                  ResourceType type, std::string_view name) const;
    /// Returns true if the caller is authorized for the operation on at least one possible resource
    /// of the type (KIP-679). A condition that depends on the resource is taken as satisfiable.
    [[nodiscard]] bool may_any(const Policy& policy, const Caller& caller, Operation operation,
                               ResourceType type) const;
    /// Returns a bit mask of the allowed operations, indexed by operation code (KIP-430).
    [[nodiscard]] std::int32_t authorized_operations(const Policy& policy, const Caller& caller,
                                                     ResourceType type,
                                                     std::string_view name) const;

  private:
    /// A bit mask indexed by operation code.
    using Operations = std::uint16_t;
    struct Grant {
        Operations allowed = 0;
        Operations denied = 0;
        void operator|=(const Grant& other);
        bool operator==(const Grant&) const = default;
        /// Return the operation of the ACL that allows or denies `operation`, if there is one.
        [[nodiscard]] std::optional<Operation> allowing(Operation operation) const;
        [[nodiscard]] std::optional<Operation> denying(Operation operation) const;
    };
    /// What conditions are evaluated for. `resource` is absent if the answer must hold for any
    /// name.
    struct Subject {
        const Caller& caller;
        std::optional<std::string_view> resource;
    };
    /// The ACLs of one pattern that have the same condition.
    struct Conditional {
        Grant grant;
        std::shared_ptr<const Condition> condition;
        /// Returns the part of `grant` that applies. `error` receives the reason for a failure.
        [[nodiscard]] Grant at(const Subject& subject, std::string* error = nullptr) const;
    };
    struct Grants {
        Grant everywhere;
        PrefixMap<Grant> by_host;
        /// Keyed by the host field.
        PrefixMap<Conditional> by_condition = {};
        [[nodiscard]] bool is_empty() const {
            return everywhere == Grant() && by_host.is_empty() && by_condition.is_empty();
        }
        /// Returns the ACLs with this normalized host field.
        [[nodiscard]] Grant find(std::string_view host) const;
        /// Toggles the ACL: adds it if absent, and removes it if present.
        void change(const Rule& rule);
        /// Returns the union of the ACLs that apply to the subject.
        [[nodiscard]] Grant at(const Subject& subject) const;
        /// Returns these ACLs without the ALLOWs: all, or those whose condition reads the resource.
        [[nodiscard]] Grants without_allows(bool is_all) const;
    };
    /// The ACLs for one principal and one resource name or prefix.
    struct Patterns {
        Grants literal;
        Grants prefixed;
        [[nodiscard]] const Grants& of(PatternType type) const {
            return type == PatternType::kLiteral ? literal : prefixed;
        }
    };
    using ByName = PrefixMap<Patterns>;
    static constexpr std::size_t kTypes = static_cast<std::size_t>(ResourceType::kUser) -
                                          static_cast<std::size_t>(ResourceType::kTopic) + 1;

    [[nodiscard]] static std::size_t place_of(ResourceType type);
    void change(const Rule& rule, bool is_added);
    void mark_changed(std::string_view tenant);
    /// Returns null if no ACL has the resource pattern and principal of `rule`.
    [[nodiscard]] const Grants* grants_of(const Rule& rule) const;
    /// Adds a conditional ACL to `claim_readers_`, or removes it.
    void count_claims(const Rule& rule, bool is_added);
    /// Calls `visit(principal, names)` for each principal whose ACLs apply to the caller: its own,
    /// `User:*`, and its roles.
    template <class Visit>
    void visit_principals(const Caller& caller, ResourceType type, Visit visit) const;
    /// Calls `visit(principal, pattern type, pattern, grants)` for each pattern that matches
    /// `name`.
    template <class Visit>
    void visit_grants(const Caller& caller, ResourceType type, std::string_view name,
                      Visit visit) const;
    [[nodiscard]] Grant grant_on(const Caller& caller, ResourceType type,
                                 std::string_view name) const;
    /// Returns true if one ACL denies every resource that the pattern matches.
    [[nodiscard]] bool is_denied(const Caller& caller, Operation operation, ResourceType type,
                                 PatternType pattern, std::string_view name) const;

    /// Indexed by resource type, then by principal.
    std::array<PrefixMap<ByName>, kTypes> by_type_;
    std::size_t size_ = 0;
    std::size_t size_outside_tenants_ = 0;
    /// For each claim, by `claim_key`, the number of ACLs that read it.
    PrefixMap<std::size_t> claim_readers_;
    PrefixMap<NameSet> roles_;
    /// For each member, the principals of its roles.
    PrefixMap<std::vector<std::string>> memberships_;
    /// The identity of the latest change within each tenant. The empty name has all other changes.
    /// Unlike a counter, a pointer cannot repeat when the rules are rebuilt from a snapshot.
    PrefixMap<std::shared_ptr<std::monostate>> revisions_;
};

}  // namespace dlog::access
