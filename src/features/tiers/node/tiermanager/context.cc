#include "tiers/node/tiermanager/context.h"

#include <algorithm>

namespace dlog::tiermanager {

std::unexpected<std::string> failure(const objects::Error& error) {
    return std::unexpected(tiercoordinator::text_of(error));
}

void Backoff::extend(const Context& context) {
    constexpr std::int64_t kIntervalsMax = 32;
    intervals_ = std::clamp<std::int64_t>(intervals_ * 2, 1, kIntervalsMax);
    until_ = context.now() + context.settings.interval * intervals_;
}

}  // namespace dlog::tiermanager
