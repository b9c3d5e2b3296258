/// Bloom filters of the labels in the pages of sample blocks. A selector of one host uses them to
/// skip the pages of the other hosts without decompressing them.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "telemetry/promql/matcher.h"
#include "telemetry/tsblock/block.h"

namespace dlog::promql {

/// A set of label names with their values, which may report a label that it lacks.
class LabelBloom {
  public:
    /// For each usable matcher, the hashes of labels of which a matching series has one.
    using Wanted = std::vector<std::vector<std::uint64_t>>;
    /// The result is empty if no matcher other than that of the metric name lists its values.
    [[nodiscard]] static Wanted wanted_by(const Filter& filter);

    LabelBloom() = default;
    explicit LabelBloom(std::span<const tsblock::Entry> entries);

    [[nodiscard]] bool may_match(const Wanted& wanted) const;

  private:
    /// A page has up to about 100 distinct labels, which gives 9% false positives.
    std::array<std::uint64_t, 8> words_ = {};
};

/// Remembers the filters of some pages. Thread-safe.
class PageFilters {
  public:
    using Key = std::pair<std::uint64_t, std::uint64_t>;

    /// `secret` must be random. A writer who could make two pages collide would hide the samples
    /// of one of them.
    explicit PageFilters(Key secret) : secret_(std::move(secret)) {}
    virtual ~PageFilters() = default;

    /// The key is a hash of the page's contents, so a filter never needs to be invalidated.
    [[nodiscard]] Key key_of(const tsblock::Page& page) const;
    [[nodiscard]] virtual std::optional<LabelBloom> find(const Key& key) = 0;
    virtual void insert(const Key& key, const LabelBloom& labels) = 0;

  private:
    const Key secret_;
};

}  // namespace dlog::promql
