/// Lets other cores check which topics a client may describe.
#pragma once

#include "access/principal.h"
#include "access/rules.h"
#include "coordination/group/input.h"
#include "kafka/request.h"
#include "node/metadata_snapshot.h"

namespace dlog::kafka {

/// Uses the ACLs as of the request's arrival. The request must outlive this object.
class RequestPrivileges final : public coordination::TopicPrivileges {
  public:
    explicit RequestPrivileges(const Request& request);
    [[nodiscard]] bool may_describe(std::string_view topic) const override;

  private:
    const node::MetadataPtr view_;
    const access::Policy& policy_;
    const access::Caller& caller_;
    const Member* member_;
};

}  // namespace dlog::kafka
