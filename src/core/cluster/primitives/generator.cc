#include "primitives/generator.h"

#include <algorithm>
#include <string>

#include "base/assert.h"
#include "base/hybrid_time.h"
#include "base/result.h"

namespace dlog::primitives {

namespace {

constexpr int kSequenceBits = 12;
constexpr int kTimeShift = 22;
constexpr std::int64_t kSlotsPerMs = std::int64_t{1} << kSequenceBits;
constexpr std::int64_t kSnowflakeSlots = std::int64_t{1} << (41 + kSequenceBits);
static_assert(std::int64_t{kGenerators} << kSequenceBits == std::int64_t{1} << kTimeShift);

std::int64_t snowflake_of(std::int64_t slot, std::int64_t generator) {
    return slot / kSlotsPerMs << kTimeShift | generator << kSequenceBits | slot % kSlotsPerMs;
}

}  // namespace

SnowflakeParts parts_of(std::int64_t id) {
    DLOG_ASSERT(id >= 0, id);
    return {.time = Timestamp{kSnowflakeEpoch.ms + (id >> kTimeShift)},
            .generator = static_cast<std::int32_t>((id >> kSequenceBits) % kGenerators),
            .sequence = static_cast<std::int32_t>(id % kSlotsPerMs)};
}

std::int64_t value_at(Series series, std::int64_t first, std::int64_t index) {
    if (series == Series::kTimestamp) return first + index * kGenerators;
    const SnowflakeParts parts = parts_of(first);
    return snowflake_of((first >> kTimeShift) * kSlotsPerMs + parts.sequence + index,
                        parts.generator);
}

Result<void> check_count(std::int64_t count) {
    if (count >= 1 && count <= kRangeMax) return {};
    return fail(ErrorKind::kInvalidRange, "a range must have 1 to " + std::to_string(kRangeMax) +
                                              " values, not " + std::to_string(count));
}

Result<void> check_clock(std::int64_t now_ns, std::int64_t due_ns) {
    const Duration behind{due_ns - now_ns};
    if (behind <= kClockWaitMax) return {};
    return fail(ErrorKind::kClockBehind,
                "the clock is " + std::to_string(behind.ms() / 1000) +
                    " s behind a time that was already used; correct the system clock, or wait");
}

Generator::Generator(Series series, std::int32_t id) : series_(series), id_(id) {
    DLOG_ASSERT(id >= 0 && id < kGenerators, id);
}

std::int64_t Generator::slot_at(std::int64_t time_ns) const {
    if (series_ == Series::kTimestamp) return time_ns / kGenerators;
    return (Duration{time_ns}.ms() - kSnowflakeEpoch.ms) * kSlotsPerMs;
}

std::int64_t Generator::slot_after(std::int64_t time_ns) const {
    return slot_at(time_ns) + (series_ == Series::kTimestamp ? 1 : kSlotsPerMs);
}

std::int64_t Generator::due_ns(std::int64_t slot) const {
    if (series_ == Series::kTimestamp) return slot * kGenerators + id_;
    return milliseconds(kSnowflakeEpoch.ms + slot / kSlotsPerMs).ns;
}

void Generator::skip_past(std::int64_t time_ns) {
    next_slot_ = std::max(next_slot_, slot_after(time_ns));
}

Result<Reservation> Generator::reserve(std::int64_t now_ns, std::int64_t count,
                                       std::int64_t after_ns) {
    DLOG_TRY(check_count(count));
    if (!is_hybrid_time(after_ns))
        return fail(ErrorKind::kInvalid, std::to_string(after_ns) + " is not a timestamp");
    const std::int64_t first = std::max({next_slot_, slot_at(now_ns), slot_after(after_ns)});
    const std::int64_t last = first + count - 1;
    const bool is_snowflake = series_ == Series::kSnowflake;
    if (last >= (is_snowflake ? kSnowflakeSlots : kHybridTimeMax.value / kGenerators)) {
        return fail(ErrorKind::kOverflow,
                    is_snowflake ? "Snowflake ids end in September 2089; check the system clock"
                                 : "timestamps end in 2255; check the system clock");
    }
    DLOG_TRY(check_clock(now_ns, due_ns(first)));
    next_slot_ = last + 1;
    return Reservation{.first = is_snowflake ? snowflake_of(first, id_) : due_ns(first),
                       .due_ns = due_ns(last)};
}

}  // namespace dlog::primitives
