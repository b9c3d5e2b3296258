#include "supervisor/requests/topic_identity.h"

#include <string_view>

namespace dlog::supervisor {

bool is_there(const node::Core& core, const std::string& name, const std::string& id) {
    if (core.view == nullptr) return true;
    const node::TopicView* const found = core.view->find(std::string_view(name));
    return found != nullptr && id_text(found->topic->id) == id;
}

}  // namespace dlog::supervisor
