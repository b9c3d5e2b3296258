#include "wire/ipc/shm/page.h"

#include <cstring>
#include <type_traits>

namespace dlog::shm {

namespace {

using Words = std::array<std::uint64_t, 8>;
static_assert(sizeof(Words) == sizeof(Range) && std::is_trivially_copyable_v<Range>);

}  // namespace

std::size_t Page::place_of(TopicId topic, std::int32_t partition) {
    return (mix_bits(topic.high ^ topic.low) + static_cast<std::size_t>(partition)) % kPlaces;
}

void Page::write(const Range& range) {
    Words words;
    std::memcpy(words.data(), &range, sizeof(range));
    Place& place = places_[place_of(range.topic, range.partition)];
    const std::uint64_t sequence = place.sequence.load(std::memory_order_relaxed);
    place.sequence.store(sequence + 1, std::memory_order_relaxed);
    for (std::size_t i = 0; i < words.size(); ++i) {
        place.words[i].store(words[i], std::memory_order_release);
    }
    // A full barrier: the range must be visible before any producer is acknowledged.
    place.sequence.store(sequence + 2);
}

std::optional<Range> Page::read(TopicId topic, std::int32_t partition, Instant now) const {
    const Place& place = places_[place_of(topic, partition)];
    const std::uint64_t sequence = place.sequence.load();
    Words words;
    for (std::size_t i = 0; i < words.size(); ++i) {
        words[i] = place.words[i].load(std::memory_order_acquire);
    }
    if (sequence % 2 != 0 || place.sequence.load() != sequence) return std::nullopt;
    Range range;
    std::memcpy(static_cast<void*>(&range), words.data(), sizeof(range));
    if (range.topic != topic || range.partition != partition || now >= range.until)
        return std::nullopt;
    return range;
}

}  // namespace dlog::shm
