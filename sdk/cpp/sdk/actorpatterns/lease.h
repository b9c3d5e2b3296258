/// The actor of a flock's member, and its messages (docs/formats/actors.md, "Flocks").
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "dlog/actor.h"

namespace dlog::actorpatterns {

inline constexpr std::int64_t kLeaseMsMin = 100;
inline constexpr std::int64_t kLeaseMsMax = 86'400'000;
/// The format specifies this prefix, because all rejections have one code.
inline constexpr std::string_view kInUse = "in use:";

struct Join {
    std::string session;
    std::int64_t lease_ms = 0;
    Json data;
};
struct Renew {
    std::string session;
};
struct Leave {
    std::string session;
};

/// Hosts the members' actors. The table of deployments must exist.
[[nodiscard]] Result<ActorHost> host_leases(Client& client, const std::string& flock,
                                            const HostOptions& options);

}  // namespace dlog::actorpatterns
