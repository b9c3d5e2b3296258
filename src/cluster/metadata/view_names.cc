#include "metadata/view_names.h"

#include "base/ascii.h"
#include "schema/live.h"

namespace dlog::metadata {

bool is_view(const ConfigMap& topic) {
    const auto view = topic.find("view");
    return (view != topic.end() && !view->second.empty()) ||
           topic.contains(schema::kLiveQuerySetting);
}

std::set<std::string>& ViewNames::views() {
    if (views_) return *views_;
    views_.emplace();
    for (const auto& [name, topic] : state_.topics()) {
        if (!topic->configs.empty() && is_view(topic->configs)) views_->insert(lower_ascii(name));
    }
    return *views_;
}

std::expected<void, std::string> ViewNames::check(std::string_view name, const ConfigMap& configs) {
    const std::string small = lower_ascii(name);
    bool has_twin = is_view(configs) ? added_.contains(small) : views().contains(small);
    if (is_view(configs)) {
        for (const auto& [other, topic] : state_.topics()) {
            has_twin = has_twin || (equal_ignoring_case(other, small) && other != name);
        }
    }
    if (!has_twin) return {};
    return std::unexpected("The name '" + std::string(name) +
                           "' differs only in capitals from that of another topic, and one of the "
                           "two is a view: SQL could not tell them apart.");
}

void ViewNames::add(std::string_view name, const ConfigMap& configs) {
    added_.insert(lower_ascii(name));
    if (is_view(configs)) views().insert(lower_ascii(name));
}

}  // namespace dlog::metadata
