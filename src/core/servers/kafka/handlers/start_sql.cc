/// StartSql: switches an authenticated connection to SQL.
#include "protocol/messages/start_sql.h"
#include "kafka/capabilities.h"
#include "kafka/gateway.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"

namespace dlog::kafka {

port::Task<Response> handle_start_sql(Request request) {
    const auto body = decode_request<protocol::StartSqlRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    protocol::StartSqlResponse answer;
    if (capability_of(request) != nullptr) {
        answer.error_code = protocol::ErrorCode::kClusterAuthorizationFailed;
        answer.error_message = "A capability cannot run SQL. Authenticate as a user.";
    } else if (!request.gateway->has_sql()) {
        answer.error_code = protocol::ErrorCode::kUnsupportedVersion;
        answer.error_message = "This node does not serve SQL.";
    }
    Response response = respond(request, answer);
    response.begins_sql = answer.error_code == protocol::ErrorCode::kNone;
    co_return response;
}

}  // namespace dlog::kafka
