#include "storage/timestamps/clock_state.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "storage/file_crc.h"

namespace dlog::storage {
namespace {

constexpr std::uint32_t kClockMagic = 0x4b'43'4c'44;  // "DLCK"
constexpr std::size_t kClockCountAt = 4;
constexpr std::size_t kClockSequenceAt = 12;
constexpr std::size_t kClockWindowsAt = 20;
constexpr std::size_t kClockWindowSize = 16;
/// A clock that shows a time before 2020 has never been set.
constexpr HybridTime kEarliestSetClock{1'577'836'800'000'000'000};

std::optional<ClockState> decode_clock_slot(ByteView slot) {
    if (slot.size() < kClockSlotBytes) return std::nullopt;
    slot = slot.first(kClockSlotBytes);
    const auto count = load_little_endian<std::uint32_t>(slot.data() + kClockCountAt);
    if (load_little_endian<std::uint32_t>(slot.data()) != kClockMagic ||
        load_little_endian<std::uint32_t>(slot.data() + kCrcAt) != file_crc(slot) ||
        count > ClockState::kCrashesMax) {
        return std::nullopt;
    }
    ClockState state;
    state.sequence = load_little_endian<std::uint64_t>(slot.data() + kClockSequenceAt);
    for (std::size_t i = 0; i <= count; ++i) {
        const std::uint8_t* const at = slot.data() + kClockWindowsAt + i * kClockWindowSize;
        const ClockWindow window{.floor = HybridTime(load_little_endian<std::int64_t>(at)),
                                 .ceiling = HybridTime(load_little_endian<std::int64_t>(at + 8))};
        if (window.floor < HybridTime{} || !is_hybrid_time(window.ceiling.value)) return {};
        (i == 0 ? state.window : state.crashes.emplace_back()) = window;
    }
    return state;
}

}  // namespace

void ClockState::inherit(const ClockState& previous) {
    window.ceiling = std::max(window.ceiling, previous.window.ceiling);
    std::vector<ClockWindow> all = std::exchange(crashes, {});
    all.insert(all.end(), previous.crashes.begin(), previous.crashes.end());
    if (previous.window.floor <= previous.window.ceiling) all.push_back(previous.window);
    std::ranges::sort(all, {}, &ClockWindow::floor);
    for (std::size_t i = 0; i < all.size(); ++i) {
        // A merged window is still true, so the oldest ones are merged to bound the list.
        const bool is_excess = crashes.size() + (all.size() - i) > kCrashesMax;
        if (!crashes.empty() && (is_excess || all[i].floor <= crashes.back().ceiling)) {
            crashes.back().ceiling = std::max(crashes.back().ceiling, all[i].ceiling);
        } else {
            crashes.push_back(all[i]);
        }
    }
    DLOG_ASSERT(crashes.size() <= kCrashesMax, crashes.size());
}

HybridTime ClockState::floor_after(HybridTime after) const {
    const auto first = std::ranges::lower_bound(crashes, after, {}, &ClockWindow::ceiling);
    return first == crashes.end() ? after : std::max(after, first->floor);
}

Buffer encode_clock_slot(const ClockState& state) {
    DLOG_ASSERT(state.crashes.size() <= ClockState::kCrashesMax, state.crashes.size());
    Buffer slot = Buffer::allocate(kClockSlotBytes);
    std::ranges::fill(slot.mutable_view(), std::uint8_t{0});
    std::uint8_t* const bytes = slot.mutable_data();
    store_little_endian(bytes, kClockMagic);
    store_little_endian(bytes + kClockCountAt, static_cast<std::uint32_t>(state.crashes.size()));
    store_little_endian(bytes + kClockSequenceAt, state.sequence);
    for (std::size_t i = 0; i <= state.crashes.size(); ++i) {
        const ClockWindow& window = i == 0 ? state.window : state.crashes[i - 1];
        std::uint8_t* const at = bytes + kClockWindowsAt + i * kClockWindowSize;
        store_little_endian(at, window.floor.value);
        store_little_endian(at + 8, window.ceiling.value);
    }
    store_little_endian(bytes + kCrcAt, file_crc(slot.view()));
    return slot;
}

Result<ClockState> decode_clock_file(ByteView file) {
    const ByteView rest = file.subspan(std::min(file.size(), kClockSlotBytes));
    const std::optional<ClockState> first = decode_clock_slot(file);
    const std::optional<ClockState> second = decode_clock_slot(rest);
    if (first && (!second || first->sequence > second->sequence)) return *first;
    if (second) return *second;
    // The second slot is written only once the first is durable.
    if (std::ranges::all_of(rest, [](std::uint8_t byte) { return byte == 0; })) return ClockState{};
    return unexpected(Error::kBadChecksum);
}

Duration median_clock_offset(std::vector<Duration> offsets) {
    DLOG_ASSERT(!offsets.empty());
    const auto median = offsets.begin() + static_cast<std::ptrdiff_t>((offsets.size() - 1) / 2);
    std::ranges::nth_element(offsets, median);
    return *median;
}

Duration ClockJumpFilter::filter(Instant now, Duration offset, HybridTime clock) {
    const HybridTime wall(now.ns + offset.ns);
    const HybridTime expected =
        std::max(HybridTime(now.ns + highest_.ns), has_followed_ ? clock : HybridTime{});
    const Duration jump{wall.since(expected)};
    if (expected >= kEarliestSetClock && jump > (has_followed_ ? kJumpMax : kDowntimeMax)) {
        return accepted_;
    }
    has_followed_ = has_followed_ || (wall >= kEarliestSetClock && jump.ns >= -kJumpMax.ns);
    highest_ = std::max(highest_, offset);
    accepted_ = offset;
    return offset;
}

}  // namespace dlog::storage
