#include "metadata/relation_names.h"

#include "base/ascii.h"
#include "schema/columns.h"
#include "schema/live.h"

namespace dlog::metadata {

bool is_relation(const schema::Descriptor& topic) {
    return !topic.view.empty() || topic.has_schema() || topic.is_live();
}

bool needs_name_check(const schema::Descriptor& present, const schema::Descriptor& next) {
    return is_relation(next) && !is_relation(present);
}

std::set<std::string>& RelationNames::relations() {
    if (relations_) return *relations_;
    relations_.emplace();
    for (const auto& [name, topic] : state_.topics()) {
        if (is_relation(topic->descriptor()) && !leaving_.contains(topic->id))
            relations_->insert(lower_ascii(name));
    }
    for (const auto& [change_id, change] : state_.pending_changes()) {
        for (const auto& [id, next] : change->topics) {
            if (next.definition.visibility == Visibility::kVisible &&
                is_relation(*next.definition.descriptor))
                relations_->insert(lower_ascii(next.definition.name));
        }
    }
    return *relations_;
}

const std::multiset<std::string>& RelationNames::topics() {
    if (topics_) return *topics_;
    topics_.emplace();
    for (const auto& [name, topic] : state_.topics()) {
        if (!leaving_.contains(topic->id)) topics_->insert(lower_ascii(name));
    }
    for (const auto& [change_id, change] : state_.pending_changes()) {
        for (const auto& [id, next] : change->topics) {
            if (next.definition.visibility == Visibility::kVisible)
                topics_->insert(lower_ascii(next.definition.name));
        }
    }
    return *topics_;
}

std::expected<void, std::string> RelationNames::check(std::string_view name,
                                                      const schema::Descriptor& descriptor) {
    const std::string small = lower_ascii(name);
    const TopicPtr own = state_.topic(name);
    const std::size_t own_count = own != nullptr && !leaving_.contains(own->id) ? 1 : 0;
    const bool has_twin = is_relation(descriptor)
                              ? added_.contains(small) || topics().count(small) > own_count
                              : relations().contains(small);
    if (!has_twin) return {};
    return std::unexpected("The name '" + std::string(name) +
                           "' differs only in case from that of another topic, and one of the two "
                           "is a table or view: SQL cannot distinguish them.");
}

void RelationNames::add(std::string_view name, const schema::Descriptor& descriptor) {
    added_.insert(lower_ascii(name));
    if (is_relation(descriptor)) relations().insert(lower_ascii(name));
}

}  // namespace dlog::metadata
