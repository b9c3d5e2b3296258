#include "kafka/handlers/respond.h"

#include "kafka/api_table.h"
#include "kafka/loop_budget.h"
#include "node/core.h"

namespace dlog::kafka {

namespace {

std::string protocol_error_text(const Request& request, std::string_view what,
                                const protocol::Error& error) {
    return std::string(request.api->name) + " version " + std::to_string(request.version) + " " +
           std::string(what) + ": " + error.text();
}

}  // namespace

std::size_t request_elements_max(const node::Core& core) {
    // A reassignment has an element for the partition, and usually three for its replicas.
    constexpr std::size_t kPerPartition = 4;
    const std::size_t partitions = core.view == nullptr ? 0 : core.view->state().partition_count();
    return kRequestElementsBase + kPerPartition * partitions;
}

Response undecodable(const Request& request, const protocol::Error& error) {
    return broken_request(protocol_error_text(request, "cannot be read", error));
}

Response unencodable(const Request& request, const protocol::Error& error) {
    return broken_request(protocol_error_text(request, "cannot be answered", error));
}

}  // namespace dlog::kafka
