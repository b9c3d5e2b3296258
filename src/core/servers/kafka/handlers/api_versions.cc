/// ApiVersions: lists the supported APIs. An unsupported request version gets a version 0 response
/// (KIP-511).
#include <algorithm>

#include "base/ascii.h"
#include "base/format_version.h"
#include "kafka/api_table.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "metadata/features.h"
#include "node/core.h"
#include "protocol/messages/api_versions.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;

/// Validates a client's software name or version (KIP-511).
bool is_software_name(std::string_view text) {
    return !text.empty() && is_alphanumeric(text.front()) && is_alphanumeric(text.back()) &&
           std::ranges::all_of(text,
                               [&](char c) { return is_alphanumeric(c) || c == '-' || c == '.'; });
}

/// Kafka's features for share groups and streams groups.
constexpr const char* kGroupFeatures[] = {"share.version", "streams.version"};

/// Adds the features that this node supports and those that the cluster has finalized (KIP-584).
void add_features(const node::Core& core, protocol::ApiVersionsResponse& body) {
    const std::string name(metadata::kFeatureName);
    body.supported_features.push_back({.name = name,
                                       .min_version = metadata::kFirstFeatureLevel,
                                       .max_version = core.config.feature_level});
    const std::string transactions(metadata::kTransactionFeatureName);
    body.supported_features.push_back(
        {.name = transactions, .min_version = 0, .max_version = metadata::kTransactionVersion});
    for (const char* const group_feature : kGroupFeatures) {
        body.supported_features.push_back(
            {.name = group_feature, .min_version = 0, .max_version = 1});
    }
    const std::int16_t level = core.view == nullptr ? 0 : core.view->state().feature_level();
    if (level == 0) return;
    body.finalized_features_epoch = level;
    body.finalized_features.push_back(
        {.name = name, .max_version_level = level, .min_version_level = level});
    for (const char* const group_feature : kGroupFeatures) {
        body.finalized_features.push_back(
            {.name = group_feature, .max_version_level = 1, .min_version_level = 1});
    }
    constexpr std::int16_t kVersion = metadata::kTransactionVersion;
    body.finalized_features.push_back(
        {.name = transactions, .max_version_level = kVersion, .min_version_level = kVersion});
}

/// The first key of DLog's extension APIs. They are advertised only to DLog clients, because other
/// clients may not handle unknown keys.
constexpr std::int16_t kFirstOwnKey = 110;
constexpr std::string_view kOwnSoftware = "dlog";

}  // namespace

port::Task<Response> handle_api_versions(Request request) {
    protocol::ApiVersionsResponse body;
    bool is_own_client = false;
    if (!request.api->serves(request.version)) {
        request.version = 0;
        body.error_code = ErrorCode::kUnsupportedVersion;
    } else {
        const auto asked = decode_request<protocol::ApiVersionsRequest>(request);
        if (!asked) co_return undecodable(request, asked.error());
        const bool names_itself =
            request.version < 3 || (is_software_name(asked->client_software_name) &&
                                    is_software_name(asked->client_software_version));
        is_own_client = asked->client_software_name == kOwnSoftware;
        if (!names_itself) body.error_code = ErrorCode::kInvalidRequest;
        if (names_itself && request.version >= 3 && request.software != nullptr) {
            constexpr std::size_t kBytesMax = 128;
            *request.software = {asked->client_software_name.substr(0, kBytesMax),
                                 asked->client_software_version.substr(0, kBytesMax)};
        }
    }
    if (body.error_code != ErrorCode::kInvalidRequest) {
        for (const ApiEntry& api : api_table()) {
            if (api.key >= kFirstOwnKey && !(is_own_client && is_served(api, *request.gateway)))
                continue;
            // With a full list, franz-go would not retry, and so never name its software.
            if (body.error_code != ErrorCode::kNone && api.key != kApiVersionsKey) continue;
            body.api_keys.push_back({.api_key = api.key,
                                     .min_version = api.advertised_min(),
                                     .max_version = api.version_max});
        }
        add_features(*request.core, body);
        if (is_own_client)
            body.supported_features.push_back({.name = "dlog.format",
                                               .min_version = kFormatVersion,
                                               .max_version = kFormatVersion});
        // KAFKA-17011: Java clients that use an older request version fail on a range that begins
        // at 0.
        if (request.version < 4)
            std::erase_if(body.supported_features,
                          [](const auto& feature) { return feature.min_version == 0; });
    }
    co_return respond(request, body);
}

}  // namespace dlog::kafka
