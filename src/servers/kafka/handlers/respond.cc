#include "kafka/handlers/respond.h"

#include "kafka/api_table.h"

namespace dlog::kafka {

namespace {

std::string protocol_error_text(const Request& request, std::string_view what,
                                const protocol::Error& error) {
    return std::string(request.api->name) + " version " + std::to_string(request.version) + " " +
           std::string(what) + ": " + error.text();
}

}  // namespace

Response undecodable(const Request& request, const protocol::Error& error) {
    return broken_request(protocol_error_text(request, "cannot be read", error));
}

Response unencodable(const Request& request, const protocol::Error& error) {
    return broken_request(protocol_error_text(request, "cannot be answered", error));
}

}  // namespace dlog::kafka
