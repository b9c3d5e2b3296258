#include "telemetry/promql/page_filters.h"

#include <algorithm>
#include <functional>
#include <string>
#include <string_view>

#include "base/siphash.h"
#include "telemetry/tsblock/fields.h"

namespace dlog::promql {
namespace {

/// Nearly every page would pass a longer list.
constexpr std::size_t kBloomValuesMax = 16;
/// Each label sets three bits, whose positions are different parts of its hash.
constexpr std::array kBloomShifts{0U, 20U, 40U};

std::uint64_t hash_of_label(std::string_view name, std::string_view value) {
    const std::hash<std::string_view> hash;
    return hash(name) * 31 + hash(value);
}

}  // namespace

LabelBloom::Wanted LabelBloom::wanted_by(const Filter& filter) {
    Wanted wanted;
    for (const LabelTest& test : filter.tests()) {
        const std::vector<std::string>* const values = test.values();
        // The empty value also matches a series without the label.
        if (test.name() == kNameLabel || values == nullptr || values->size() > kBloomValuesMax ||
            test.passes(""))
            continue;
        std::vector<std::uint64_t>& hashes = wanted.emplace_back();
        for (const std::string& value : *values)
            hashes.push_back(hash_of_label(test.name(), value));
    }
    return wanted;
}

LabelBloom::LabelBloom(std::span<const tsblock::Entry> entries) {
    for (const tsblock::Entry& entry : entries) {
        for (tsblock::FieldReader key(as_bytes(entry.key)); !key.empty();) {
            const std::string_view name = as_text(key.bytes(key.fixed<std::uint32_t>()));
            const std::string_view value = as_text(key.bytes(key.fixed<std::uint32_t>()));
            const std::uint64_t hash = hash_of_label(name, value);
            for (const unsigned shift : kBloomShifts)
                words_[(hash >> shift) / 64 % words_.size()] |= 1ULL << (hash >> shift) % 64;
        }
    }
}

bool LabelBloom::may_match(const Wanted& wanted) const {
    const auto may_have = [&](std::uint64_t hash) {
        return std::ranges::all_of(kBloomShifts, [&](unsigned shift) {
            return (words_[(hash >> shift) / 64 % words_.size()] >> (hash >> shift) % 64 & 1) != 0;
        });
    };
    return std::ranges::all_of(
        wanted, [&](const auto& hashes) { return std::ranges::any_of(hashes, may_have); });
}

PageFilters::Key PageFilters::key_of(const tsblock::Page& page) const {
    return SipHash<1, 3>::wide(page.entries, secret_.first, secret_.second);
}

}  // namespace dlog::promql
