/// UpdateFeatures: enables a feature level that all nodes support (KIP-584).
#include "protocol/messages/update_features.h"

#include "control/controller.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "metadata/features.h"
#include "metadata/nodes.h"
#include "node/core.h"

namespace dlog::kafka {

namespace {

using metadata::Rejection;
using protocol::ErrorCode;

/// Checks that the request updates exactly one feature, dlog.version.
Rejection check_feature_update(const protocol::UpdateFeaturesRequest& request) {
    if (request.feature_updates.size() != 1) {
        return {ErrorCode::kInvalidRequest, "A request must update exactly one feature."};
    }
    const std::string& name = request.feature_updates.front().feature;
    if (name == metadata::kFeatureName) return {};
    if (name == metadata::kTransactionFeatureName) {
        return {ErrorCode::kInvalidUpdateVersion, "transaction.version cannot be changed."};
    }
    return {ErrorCode::kInvalidUpdateVersion, "There is no feature '" + name + "', only '" +
                                                  std::string(metadata::kFeatureName) + "'."};
}

}  // namespace

port::Task<Response> handle_update_features(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<protocol::UpdateFeaturesRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!may_use_cluster(request)) {
        co_return reject_all<protocol::UpdateFeaturesResponse>(
            request, protocol::ErrorCode::kClusterAuthorizationFailed);
    }
    Rejection rejection = check_feature_update(*body);
    if (rejection.code == ErrorCode::kNone) {
        const metadata::UpgradeFeature wanted{.level =
                                                  body->feature_updates.front().max_version_level};
        rejection = body->validate_only && core.view != nullptr
                        ? metadata::decide(core.view->state(), wanted).reply
                        : co_await control::change(core, wanted);
    }
    protocol::UpdateFeaturesResponse response;
    response.error_code = rejection.code;
    if (rejection.code != ErrorCode::kNone) response.error_message = rejection.message;
    if (!body->feature_updates.empty() && request.version < 2) {
        response.results.push_back({.feature = body->feature_updates.front().feature,
                                    .error_code = rejection.code,
                                    .error_message = response.error_message});
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
