#include "tablefiles/tablefile/atomic_words.h"

#include <algorithm>
#include <array>

namespace dlog::tablefile {

void clear_words(MutableBytes words) {
    for (std::size_t i = 0; i < words.size() / kWordBytes; ++i) store_word(words, i, 0);
}

void store_position(MutableBytes words, std::size_t partition, const Position& position) {
    // `next` is stored last, so a writer that is killed midway never advances it past `last` and
    // `epoch`, which detect log truncation.
    const std::array<std::int64_t, kPositionWords> numbers{
        position.start.value, position.end.value, position.last.value, position.epoch.value,
        position.next.value};
    for (std::size_t i = 0; i < kPositionWords; ++i) {
        store_word(words, partition * kPositionWords + i,
                   static_cast<std::uint64_t>(numbers[i] + 1));
    }
}

std::optional<Position> load_position(ByteView words, std::size_t partition) {
    std::array<std::int64_t, kPositionWords> numbers{};
    for (std::size_t i = 0; i < kPositionWords; ++i) {
        const auto word = load_word(words, partition * kPositionWords + i);
        if (!word) return std::nullopt;
        numbers[i] = static_cast<std::int64_t>(*word) - 1;
    }
    if (numbers[3] > INT32_MAX) return std::nullopt;
    return Position{.start = Offset{numbers[0]},
                    .next = Offset{numbers[4]},
                    .end = Offset{numbers[1]},
                    .last = Offset{numbers[2]},
                    .epoch = LeaderEpoch{static_cast<std::int32_t>(numbers[3])}};
}

void store_time(MutableBytes status, StatusWord word, Timestamp time) {
    store_word(status, word,
               static_cast<std::uint64_t>(std::clamp<std::int64_t>(time.ms, 0, kWordMax)));
}

}  // namespace dlog::tablefile
