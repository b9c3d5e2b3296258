#include "supervisor/requests/topic_identity.h"

#include <string_view>

#include "contract/log.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/copy_origin.h"
#include "supervisor/errors.h"

namespace dlog::supervisor {

bool is_there(const node::Core& core, const std::string& name, const std::string& id) {
    if (core.view == nullptr) return true;
    const node::TopicView* const found = core.view->find(std::string_view(name));
    return found != nullptr && id_text(found->topic->id) == id;
}

contract::Result<const node::TopicView*> find_expected(const node::Core& core,
                                                       const std::string& name,
                                                       const std::string& id,
                                                       std::int64_t version) {
    const node::TopicView* const found =
        core.view == nullptr ? nullptr : core.view->find(std::string_view(name));
    if (found == nullptr || id_text(found->topic->id) != id) {
        return std::unexpected(contract::outdated_definition(name));
    }
    const metadata::Definition& current = found->topic->catalog.current;
    if (version < 0 || current.version <= version) return found;
    return std::unexpected(contract::outdated_definition(current.name));
}

contract::Result<std::string> present_name(const node::Core& core, const std::string& name,
                                           const std::string& id) {
    if (is_there(core, name, id)) return name;
    const auto parsed = metadata::parse_topic_id_hex(id);
    const node::TopicView* const topic = parsed ? core.view->find(*parsed) : nullptr;
    if (topic == nullptr) return std::unexpected(no_such_topic(name));
    return topic->topic->name;
}

std::string topic_address(TopicId id) {
    return metadata::hidden_name(id);
}

}  // namespace dlog::supervisor
