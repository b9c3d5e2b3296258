#include "kafka/handlers/respond.h"

#include <algorithm>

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

std::size_t request_elements_max(const Request& request) {
    // A reassignment has an element for the partition, and usually three for its replicas.
    constexpr std::size_t kPerPartition = 4;
    const node::MetadataPtr& view = request.core->view;
    const std::size_t grown = view == nullptr ? 0 : kPerPartition * view->state().partition_count();
    // The controller processes large changes in the compute pool.
    if (request.api->is_for_controller) return kRequestElementsBase + grown;
    return std::max(kRequestElementsBase, grown);
}

Response undecodable(const Request& request, const protocol::Error& error) {
    return broken_request(protocol_error_text(request, "request cannot be decoded", error));
}

Response unencodable(const Request& request, const protocol::Error& error) {
    return broken_request(protocol_error_text(request, "response cannot be encoded", error));
}

}  // namespace dlog::kafka
