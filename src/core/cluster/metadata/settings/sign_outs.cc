#include "metadata/settings/sign_outs.h"

#include <algorithm>

#include "base/hex.h"
#include "crypto/digest/hash.h"
#include "metadata/state.h"

namespace dlog::metadata {

namespace {

constexpr NodeId kSignOutsNode{-4};

/// A token's user name can have any length.
std::string sign_out_key(std::string_view user) {
    return hex(digest::hash_of(digest::Hash::kSha256, as_bytes(user))).substr(0, 32);
}

}  // namespace

std::int64_t last_sign_out_ms(const State& state, std::string_view user) {
    const ConfigMap& stored = state.broker_configs(kSignOutsNode);
    const auto found = stored.find(sign_out_key(user));
    return found == stored.end() ? 0 : parse_integer(found->second).value_or(0);
}

void sign_out(const State& state, std::string_view user, Timestamp now,
              std::vector<Record>& records) {
    // Only the first sign-out of a request removes entries, so that it cannot undo another.
    if (records.empty()) {
        for (const auto& [key, time] : state.broker_configs(kSignOutsNode)) {
            // The factor allows for clock skew.
            if (parse_integer(time).value_or(0) >= now.ms - 2 * kCookieLifetimeMax.ms()) continue;
            records.emplace_back(BrokerConfigRecord{
                .node_id = kSignOutsNode.value, .name = key, .value = std::nullopt});
        }
    }
    const std::int64_t time_ms = std::max(now.ms, last_sign_out_ms(state, user) + 1);
    records.emplace_back(BrokerConfigRecord{.node_id = kSignOutsNode.value,
                                            .name = sign_out_key(user),
                                            .value = std::to_string(time_ms)});
}

}  // namespace dlog::metadata
