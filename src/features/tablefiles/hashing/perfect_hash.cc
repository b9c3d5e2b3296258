#include "tablefiles/hashing/perfect_hash.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "tablefiles/hashing/part.h"

namespace dlog::hashing {

namespace {

/// The target keys per part (shard). Such a part can be built within one CPU core's private cache.
constexpr std::uint64_t kPartKeys = 1 << 14;
/// The maximum hash multipliers to try per shard. Every algorithm succeeds for at least one in ten.
constexpr std::uint32_t kAttemptsMax = 1000;

/// Indexed by Builder.
constexpr std::array kAlgorithms{&kPtHashAlgorithm, &kBbHashAlgorithm, &kRecSplitAlgorithm,
                                 &kChdAlgorithm, &kBdzAlgorithm};
static_assert(kAlgorithms.size() == kBuilders.size());

const Algorithm& algorithm_of(Builder builder) {
    DLOG_ASSERT(std::to_underlying(builder) < kAlgorithms.size(), builder);
    return *kAlgorithms[std::to_underlying(builder)];
}

std::uint32_t part_count_of(std::uint64_t key_count) {
    return static_cast<std::uint32_t>((key_count + kPartKeys - 1) / kPartKeys);
}

struct BuiltPart {
    std::uint32_t first_key = 0;
    std::uint64_t factor = 0;
    PartBytes bytes;
};

std::optional<BuiltPart> build_part(Hashes all, std::size_t part, const Algorithm& algorithm) {
    const auto part_of = [&](std::uint64_t hash) { return scale(hash, part_count_of(all.size())); };
    const Hashes own(std::ranges::equal_range(all, part, {}, part_of));
    if (own.empty() || own.size() > kPartKeysMax) return std::nullopt;
    std::vector<std::uint64_t> multiplied(own.size());
    for (std::uint32_t attempt = 1; attempt <= kAttemptsMax; ++attempt) {
        const std::uint64_t factor = rehash(0, attempt) | 1;
        std::ranges::transform(own, multiplied.begin(), [&](auto hash) { return hash * factor; });
        if (auto bytes = algorithm.build(multiplied)) {
            return BuiltPart{.first_key = static_cast<std::uint32_t>(own.data() - all.data()),
                             .factor = factor,
                             .bytes = *std::move(bytes)};
        }
    }
    return std::nullopt;
}

}  // namespace

std::string_view name_of(Builder builder) {
    return algorithm_of(builder).name;
}

std::optional<Builder> builder_named(std::string_view name) {
    const auto found = std::ranges::find(kBuilders, name, name_of);
    return found == kBuilders.end() ? std::nullopt : std::optional(*found);
}

void one_by_one(std::size_t count, const std::function<void(std::size_t)>& work) {
    for (std::size_t i = 0; i < count; ++i) work(i);
}

std::optional<std::vector<std::uint8_t>> build_function(std::span<const std::uint64_t> hashes,
                                                        Builder builder, const ForEach& for_each) {
    DLOG_ASSERT(hashes.size() <= kKeysMax, hashes.size());
    DLOG_ASSERT(std::ranges::adjacent_find(hashes, std::greater_equal()) == hashes.end());
    std::vector<std::optional<BuiltPart>> parts(part_count_of(hashes.size()));
    for_each(parts.size(),
             [&](std::size_t i) { parts[i] = build_part(hashes, i, algorithm_of(builder)); });

    std::vector<std::uint8_t> function;
    std::uint64_t position = (parts.size() + 1) * sizeof(DirectoryEntry);
    const auto add_entry = [&](std::size_t first_key, std::uint64_t factor) {
        DLOG_ASSERT(position <= UINT32_MAX, position);
        append_number(function, DirectoryEntry{.first_key = static_cast<std::uint32_t>(first_key),
                                               .position = static_cast<std::uint32_t>(position),
                                               .factor = factor});
    };
    for (const auto& part : parts) {
        if (!part) return std::nullopt;
        add_entry(part->first_key, part->factor);
        position += part->bytes.size();
    }
    add_entry(hashes.size(), 0);
    for (const auto& part : parts) {
        function.insert(function.end(), part->bytes.begin(), part->bytes.end());
    }
    return function;
}

std::optional<PerfectHash> PerfectHash::view(ByteView bytes, Builder builder,
                                             std::uint32_t key_count) {
    const std::uint32_t part_count = part_count_of(key_count);
    if (bytes.size() < (part_count + 1) * sizeof(DirectoryEntry)) return std::nullopt;
    for (std::size_t part = 0; part < part_count; ++part) {
        const DirectoryEntry own = DirectoryEntry::at(bytes.data(), part);
        const DirectoryEntry next = DirectoryEntry::at(bytes.data(), part + 1);
        const bool has_keys =
            own.first_key < next.first_key && next.first_key - own.first_key <= kPartKeysMax;
        if (!has_keys || own.position > next.position) return std::nullopt;
    }
    const DirectoryEntry end = DirectoryEntry::at(bytes.data(), part_count);
    if (end.first_key != key_count || end.position != bytes.size()) return std::nullopt;
    return PerfectHash(bytes.data(), algorithm_of(builder).look_up, part_count);
}

}  // namespace dlog::hashing
