#include "statements/names/databases.h"

#include <set>
#include <string>

#include "statements/names/names.h"

namespace dlog::names {

std::function<bool(std::string_view)> member_test(std::span<const contract::TopicPtr> topics,
                                                  std::string_view database) {
    std::set<std::string> databases = {database_topic(database)};
    for (const contract::TopicPtr& topic : topics)
        if (!topic->object.empty() && topic->name.ends_with("..")) databases.insert(topic->name);
    return [databases, own = std::string(database)](std::string_view topic) {
        const auto exists = [&](const std::string& prefix) { return databases.contains(prefix); };
        return name_of(topic, exists).database == own;
    };
}

}  // namespace dlog::names
