/// Registers the SQL service with each core.
#pragma once

#include <utility>
#include <vector>

#include "base/buffer.h"
#include "node/core.h"
#include "node/part.h"
#include "port/task.h"
#include "replicas/call_kinds.h"
#include "supervisor/service.h"

namespace dlog::supervisor {

/// Forwards RPCs from other nodes' SQL services, metadata changes, and Kafka's changes of table
/// definitions to the service.
class ServicePart final : public node::Part {
  public:
    ServicePart(node::Core& core, Service& service);

    void view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) override {
        service_.view_changed(core_.id());
    }

    void measure(node::MetricSums& sums) const override { service_.measure(core_.id(), sums); }

    [[nodiscard]] std::vector<node::Call> calls() override {
        return {{replicas::kSqlCall, [this](node::Core& core, Buffer question) {
                     return service_.answer(core.ports.spawn, std::move(question));
                 }}};
    }

  private:
    node::Core& core_;
    Service& service_;
};

}  // namespace dlog::supervisor
