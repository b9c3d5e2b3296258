/// The handlers behind `decide`. Private to this module.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "registry/confluent/decide.h"
#include "registry/confluent/schema_json.h"

namespace dlog::confluent {

/// Lives for one call of `decide`.
struct Handler {
    const State& state;
    const Request& request;
    const Authorizer& may;
    Analyses& analyses;
    /// The number of references that may still be followed. It bounds the time on the event loop.
    std::size_t& reference_budget;

    // decide.cc: privileges, and finding things.
    [[nodiscard]] bool may_read(std::string_view subject) const;
    /// For `kGlobal`, the operation must be allowed on the cluster.
    [[nodiscard]] Result<void> authorize(access::Operation operation,
                                         std::string_view subject) const;
    /// Returns the versions of the request's subject in ascending order.
    [[nodiscard]] std::vector<const Version*> versions(bool with_deleted) const;
    /// Like `versions`, but fails if there are none.
    [[nodiscard]] Result<std::vector<const Version*>> existing_versions(bool with_deleted) const;
    [[nodiscard]] Result<const Version*> requested_version(bool with_deleted) const;
    /// Returns the ids of the schemas that refer to one of these versions of the subject.
    [[nodiscard]] std::set<std::int32_t> referrers(const std::set<std::int32_t>& numbers,
                                                   bool with_deleted) const;
    [[nodiscard]] bool may_read_id(std::int32_t id) const;

    // matching.cc: comparing the request's schema with registered ones.
    [[nodiscard]] Result<Source> resolve(SchemaPtr schema) const;
    [[nodiscard]] Result<const Analysis*> compile(SchemaPtr schema) const;
    /// Validates the request's schema, and returns it in canonical form.
    [[nodiscard]] Result<Schema> canonical_schema() const;
    /// Returns the latest of the subject's versions that has this schema, or null.
    [[nodiscard]] Result<const Version*> find_match(const Schema& schema, bool with_deleted) const;
    /// Returns the subject's versions that a new one must be compatible with.
    [[nodiscard]] std::vector<const Version*> predecessors() const;
    [[nodiscard]] Result<std::vector<std::string>> incompatibilities(
        const SchemaPtr& schema, const std::vector<const Version*>& earlier) const;

    // reads.cc
    [[nodiscard]] Result<Json> read() const;
    [[nodiscard]] Result<Decision> list_schemas() const;
    // changes.cc
    [[nodiscard]] Result<Decision> change() const;
};

/// Returns `the subject "NAME"`, or `the registry` for `kGlobal`.
[[nodiscard]] std::string scope_text(std::string_view subject);
[[nodiscard]] Json version_json(std::string_view subject, const Version& version);

}  // namespace dlog::confluent
