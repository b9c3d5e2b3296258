#include "metadata/catalog/domain_copies.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "access/tenant.h"
#include "base/result.h"
#include "metadata/catalog/changes.h"
#include "metadata/mirror_source.h"
#include "metadata/state.h"
#include "schema/columns.h"
#include "schema/object.h"
#include "schema/user_types.h"

namespace dlog::metadata {
namespace {

/// The name of a domain, and its definition.
using DomainCopy = std::pair<std::string, std::string>;

DomainCopy comparable_domain(schema::UserType domain) {
    // ADD VALUE updates the column's type, but not the base type in its copy of the domain.
    if (schema::enum_of(domain.base)) domain.base = schema::kEnumType;
    return {domain.name, schema::object_text(domain)};
}

std::optional<DomainCopy> defined_domain(const Definition& topic) {
    if (topic.visibility != Visibility::kVisible) return std::nullopt;
    auto type = schema::parse_user_type(topic.name, topic.descriptor->object);
    if (!type || type->is_enum()) return std::nullopt;
    return comparable_domain(*std::move(type));
}

std::set<DomainCopy> domain_copies_in(const Definition& topic) {
    std::set<DomainCopy> copies;
    for (const schema::Column& column : topic.descriptor->schema.columns)
        if (auto domain =
                column.domain.empty() ? std::nullopt : schema::parse_domain(column.domain))
            copies.insert(comparable_domain(*std::move(domain)));
    return copies;
}

bool leaves_tenant(const State& state, const Definition& topic, const DomainCopy& copy) {
    return !access::may_depend_on(topic.name, copy.first) &&
           state.tenants().contains(access::tenant_of(topic.name));
}

bool has_domain_copy(const State& state, const Definition& topic, const DomainCopy& copy) {
    return topic.visibility == Visibility::kVisible && !leaves_tenant(state, topic, copy) &&
           domain_copies_in(topic).contains(copy);
}

std::expected<void, Rejection> check_no_copy_remains(const State& state,
                                                     const PendingChange& change,
                                                     const DomainCopy& old) {
    for (const auto& [id, other] : state.pending_changes())
        for (const PendingTopic& one : other->topics)
            if (has_domain_copy(state, one.next.definition, old))
                return reject(kCatalogConflict,
                              "A table that uses the domain '" + old.first + "' is being changed.");
    for (const auto& [name, topic] : state.topics()) {
        if (topic->configs.contains(kMirrorSourceSetting) ||
            !has_domain_copy(state, topic->catalog.current, old) ||
            std::ranges::count(change.topics, topic->id, &PendingTopic::id) > 0)
            continue;
        return reject(protocol::ErrorCode::kInvalidUpdateVersion,
                      "a column of the domain '" + old.first + "' was created concurrently");
    }
    return {};
}

std::expected<void, Rejection> check_copy_is_current(const State& state,
                                                     const PendingChange& change,
                                                     const DomainCopy& copy) {
    for (const PendingTopic& one : change.topics)
        if (defined_domain(one.next.definition) == copy) return {};
    const TopicPtr domain = state.topic(copy.first);
    if (domain != nullptr && domain->catalog.is_pending())
        return std::unexpected(pending_conflict(*domain));
    if (domain != nullptr && defined_domain(domain->catalog.current) == copy) return {};
    // A restored table can have a definition of its own, which LIKE copies.
    for (const auto& [name, topic] : state.topics())
        if (has_domain_copy(state, topic->catalog.current, copy)) return {};
    return reject(protocol::ErrorCode::kInvalidUpdateVersion,
                  "the domain '" + copy.first + "' was changed or dropped concurrently");
}

}  // namespace

std::expected<void, Rejection> check_domain_copies(const State& state,
                                                   const PendingChange& change) {
    std::set<DomainCopy> added;
    for (const auto& [id, next] : change.topics) {
        const TopicPtr topic = state.topic(id);
        if (topic->configs.contains(kMirrorSourceSetting)) continue;
        const auto old = defined_domain(topic->catalog.current);
        if (old && old != defined_domain(next.definition))
            DLOG_TRY(check_no_copy_remains(state, change, *old));
        if (next.definition.visibility != Visibility::kVisible) continue;
        std::set<DomainCopy> copies = domain_copies_in(next.definition);
        if (topic->catalog.current.visibility != Visibility::kNew)
            for (const DomainCopy& kept : domain_copies_in(topic->catalog.current))
                copies.erase(kept);
        for (const DomainCopy& copy : copies)
            if (leaves_tenant(state, next.definition, copy))
                return reject(protocol::ErrorCode::kInvalidConfig,
                              "The domain '" + copy.first + "' is outside the table's tenant.");
        added.merge(copies);
    }
    for (const DomainCopy& copy : added) DLOG_TRY(check_copy_is_current(state, change, copy));
    return {};
}

}  // namespace dlog::metadata
