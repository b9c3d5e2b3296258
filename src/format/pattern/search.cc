#include "pattern/search.h"

#include <re2/re2.h>

#include <vector>

namespace dlog::pattern {

std::expected<Search, std::string> Search::make(std::string_view pattern, bool prefers_longest) {
    RE2::Options options;
    options.set_log_errors(false);
    options.set_longest_match(prefers_longest);
    Search search;
    search.expression_ =
        std::make_shared<const RE2>(re2::StringPiece(pattern.data(), pattern.size()), options);
    if (!search.expression_->ok()) return std::unexpected(search.expression_->error());
    return search;
}

std::size_t Search::group_count() const {
    return static_cast<std::size_t>(expression_->NumberOfCapturingGroups());
}

std::size_t Search::program_size() const {
    return static_cast<std::size_t>(expression_->ProgramSize());
}

bool Search::find(std::string_view text, std::size_t from,
                  std::span<std::string_view> found) const {
    std::vector<re2::StringPiece> groups(found.size());
    // Null would make an empty match look like a group that took no part.
    const re2::StringPiece whole(text.data() == nullptr ? "" : text.data(), text.size());
    if (from > text.size() || !expression_->Match(whole, from, text.size(), RE2::UNANCHORED,
                                                  groups.data(), static_cast<int>(groups.size())))
        return false;
    for (std::size_t i = 0; i < found.size(); ++i) found[i] = {groups[i].data(), groups[i].size()};
    return true;
}

}  // namespace dlog::pattern
