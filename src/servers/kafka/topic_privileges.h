/// The topics that a client may hear of, for other cores to ask.
#pragma once

#include "access/principal.h"
#include "access/rules.h"
#include "coordination/group/input.h"
#include "kafka/request.h"
#include "node/metadata_snapshot.h"

namespace dlog::kafka {

/// Goes by the rules as of when the request came. The request outlives it.
class RequestRights final : public coordination::TopicRights {
  public:
    explicit RequestRights(const Request& request);
    [[nodiscard]] bool may_describe(std::string_view topic) const override;

  private:
    const node::ViewPtr view_;
    const access::Policy& policy_;
    const access::Caller& caller_;
};

}  // namespace dlog::kafka
