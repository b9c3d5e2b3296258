#include "kafka/topic_privileges.h"

#include "kafka/authorization.h"
#include "kafka/capabilities.h"
#include "node/core.h"

namespace dlog::kafka {

RequestPrivileges::RequestPrivileges(const Request& request)
    : view_(request.core->view),
      policy_(request.core->config.access),
      caller_(*request.caller),
      member_(request.member) {}

bool RequestPrivileges::may_describe(std::string_view topic) const {
    return view_->state().rules().may(policy_, caller_, access::Operation::kDescribe,
                                      access::ResourceType::kTopic, topic) &&
           is_within_capability(member_, access::Operation::kDescribe, access::ResourceType::kTopic,
                                topic);
}

}  // namespace dlog::kafka
