#include "telemetry/sampling.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/random.h"
#include "telemetry/rows.h"

namespace dlog::telemetry {

namespace {

/// Not all senders generate random ids, so the bits are mixed.
std::uint64_t hash_of(std::string_view trace_id, std::uint64_t seed) {
    DLOG_ASSERT(trace_id.size() == kTraceIdBytes, trace_id.size());
    const std::uint8_t* const bytes = as_bytes(trace_id).data();
    return splitmix64(splitmix64(load_big_endian<std::uint64_t>(bytes) ^ seed) +
                      load_big_endian<std::uint64_t>(bytes + 8));
}

}  // namespace

void Sampling::mark(std::string_view trace_id, Instant now) {
    if (marks_.size() == kMarksMax) forget_oldest();
    const std::uint64_t trace = hash_of(trace_id, secret_);
    ++marked_[trace];
    marks_.emplace_back(now, trace);
}

void Sampling::forget_oldest() {
    const auto trace = marked_.find(marks_.front().second);
    DLOG_ASSERT(trace != marked_.end());
    if (--trace->second == 0) marked_.erase(trace);
    marks_.pop_front();
}

std::optional<Offset> Sampling::reach(Offset end, Instant seen) {
    if (ends_.empty() || ends_.back().second != end) ends_.emplace_back(seen, end);
    std::optional<Offset> due;
    for (; !ends_.empty() && ends_.front().first + config_.wait <= seen; ends_.pop_front()) {
        due = ends_.front().second;
    }
    return due;
}

void Sampling::forget(Instant now) {
    // A late span also waits for `wait` before the decision.
    const Duration age_max = config_.wait * 2 + kLateSpans;
    while (!marks_.empty() && marks_.front().first + age_max < now) forget_oldest();
}

bool Sampling::keeps(std::string_view trace_id) const {
    return static_cast<std::int64_t>(hash_of(trace_id, 0) % 100) < config_.keep_percent ||
           marked_.contains(hash_of(trace_id, secret_));
}

}  // namespace dlog::telemetry
