#include "console/record_page.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/joined.h"
#include "base/parse_number.h"
#include "console/record_list.h"

namespace dlog::console {

std::string cursor_text(const PageCursor& cursor) {
    return joined(cursor, ".", [](Offset offset) { return std::to_string(offset.value); });
}

std::optional<PageCursor> parse_cursor(std::string_view text) {
    PageCursor cursor;
    for (std::size_t begin = 0; begin <= text.size();) {
        const std::size_t end = std::min(text.find('.', begin), text.size());
        if (!parse_into(text.substr(begin, end - begin), cursor.emplace_back().value))
            return std::nullopt;
        begin = end + 1;
    }
    return cursor;
}

bool PagePart::add(const record::Record& record) {
    const std::int64_t ranked = rank(record.offset.value);
    if (dropped_ && ranked >= *dropped_) return false;
    const auto [added, is_new] = records_.try_emplace(ranked);
    if (!is_new) return !is_full();
    added->second = {record.timestamp, record_json(partition_, record)};
    size_bytes_ += added->second.json.size();
    while (records_.size() > count_max_ || (size_bytes_ > bytes_max_ && records_.size() > 1)) {
        const auto furthest = std::prev(records_.end());
        dropped_ = furthest->first;
        size_bytes_ -= furthest->second.json.size();
        records_.erase(furthest);
    }
    return !is_full();
}

void PagePart::finish(Offset boundary) {
    const bool is_forward = direction_ == Direction::kForward;
    const std::int64_t unread = rank(is_forward ? boundary.value : boundary.value - 1);
    records_.erase(records_.lower_bound(unread), records_.end());
    if (dropped_ && *dropped_ >= unread) dropped_.reset();
    boundary_ = dropped_ ? boundary_before(*dropped_) : boundary;
}

Page::Page(std::vector<PagePart> parts, std::size_t count_max) {
    const auto time_rank = [](const PagePart& part) {
        return part.rank(part.records_.begin()->second.time.ms);
    };
    for (std::size_t size_bytes = 0; records.size() < count_max && size_bytes < kBytesMax;) {
        PagePart* nearest = nullptr;
        for (PagePart& part : parts) {
            if (part.records_.empty()) continue;
            if (nearest == nullptr || time_rank(part) < time_rank(*nearest)) nearest = &part;
        }
        if (nearest == nullptr) break;
        auto taken = nearest->records_.extract(nearest->records_.begin());
        size_bytes += records.emplace_back(std::move(taken.mapped().json)).size();
        // A dropped record may come before the records of the other parts.
        if (nearest->records_.empty() && nearest->dropped_) break;
    }
    for (const PagePart& part : parts) {
        next.push_back(part.records_.empty() ? part.boundary_
                                             : part.boundary_before(part.records_.begin()->first));
    }
    if (!parts.empty() && parts.front().direction_ == Direction::kBackward)
        std::ranges::reverse(records);
}

}  // namespace dlog::console
