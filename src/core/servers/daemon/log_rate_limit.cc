#include "daemon/log_rate_limit.h"

#include <algorithm>

namespace dlog::daemon {

bool RepeatedLines::admit(Instant now, LogLevel level, std::string_view message) {
    auto span = spans_.find(message);
    if (span == spans_.end()) {
        if (spans_.size() >= kMessagesMax) return true;
        span = spans_.try_emplace(std::string(message), Span{.end = now + kSpan}).first;
    }
    span->second.level = std::max(span->second.level, level);
    return ++span->second.lines <= kWrittenMax;
}

std::vector<RepeatedLines::Count> RepeatedLines::end_spans(Instant now) {
    std::vector<Count> counts;
    std::erase_if(spans_, [&](const auto& entry) {
        const auto& [message, span] = entry;
        if (span.end > now) return false;
        if (span.lines > kWrittenMax) {
            counts.push_back({span.level, message, span.lines - kWrittenMax});
        }
        return true;
    });
    return counts;
}

Instant RepeatedLines::next_end() const {
    Instant next = kNever;
    for (const auto& [message, span] : spans_) next = std::min(next, span.end);
    return next;
}

}  // namespace dlog::daemon
