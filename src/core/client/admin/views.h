/// Describes a view or a continuous query, from its topic's settings and its consumer group.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

struct ViewDescription {
    using Texts = std::map<std::string, std::string, std::less<>>;

    std::string name;
    Texts settings = {};
    /// The status fields that the node stores in the offset metadata of the view's consumer group.
    Texts note = {};
    /// The number of unread offsets per input topic. Empty if the group's offsets are unavailable.
    std::map<std::string, std::int64_t> lags = {};
    /// True if the view has inputs but its group has not committed any offsets yet.
    bool is_filling = false;

    /// Returns the value of a setting or of a status field, or an empty string.
    [[nodiscard]] std::string setting(std::string_view key) const;
    [[nodiscard]] std::string field(std::string_view key) const;
    [[nodiscard]] std::optional<std::int64_t> number(std::string_view key) const;

    [[nodiscard]] bool is_live() const;
    /// Empty if the topic is not a view.
    [[nodiscard]] std::string query() const;
    [[nodiscard]] std::string options() const;
    [[nodiscard]] std::string error() const;
    [[nodiscard]] std::string kind() const;
    [[nodiscard]] std::string state() const;
    [[nodiscard]] std::string owner() const;
    [[nodiscard]] std::optional<std::int64_t> lag() const;
};

/// Leaves the lag and the status fields unknown if the user may not describe the view's group.
[[nodiscard]] port::Task<Result<ViewDescription>> describe_view(Cluster& cluster, std::string name,
                                                                Instant deadline);
[[nodiscard]] std::string view_json(const ViewDescription& view);

}  // namespace dlog::client
