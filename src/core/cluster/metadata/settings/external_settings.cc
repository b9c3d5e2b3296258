#include "metadata/settings/external_settings.h"

#include <string_view>

#include "base/lookup.h"
#include "base/trim.h"
#include "metadata/topic_config.h"
#include "schema/external.h"
#include "schema/object.h"

namespace dlog::metadata {

std::expected<void, std::string> check_external_settings(TopicSpec topic) {
    const schema::Descriptor& descriptor = topic.descriptor;
    const bool is_object = !descriptor.object.empty();
    if (!is_object && !descriptor.external) return {};
    if (is_object && (descriptor.external || descriptor.has_schema()))
        return std::unexpected("A topic with sql.object cannot have columns or be external.");
    std::string_view other;
    for (const char* name : {"view", "live.query", "pipeline.definition", "sequence", "indexes",
                             "constraints", "clustering.columns"}) {
        if (topic.find(name)) other = name;
    }
    if (trim(value_or_empty(topic.configs, "columns")) == "always") other = "columns=always";
    if (descriptor.is_keyed()) other = "a primary key or a model";
    if (other.empty()) return {};
    return std::unexpected((is_object ? "A SQL object" : "An external table or location") +
                           (" has no records, so it cannot have " + std::string(other) + "."));
}

}  // namespace dlog::metadata
