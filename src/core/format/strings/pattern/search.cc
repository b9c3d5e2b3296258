#include "strings/pattern/search.h"

#include <re2/re2.h>

#include <algorithm>
#include <vector>

#include "base/ascii.h"
#include "base/parse_number.h"

namespace dlog::pattern {

std::expected<Search, std::string> Search::make(std::string_view pattern, bool prefers_longest,
                                                std::size_t memory_bytes_max) {
    RE2::Options options;
    options.set_max_mem(static_cast<std::int64_t>(memory_bytes_max));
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
    // A null pointer would make an empty match look like an unmatched group.
    const re2::StringPiece whole(text.data() == nullptr ? "" : text.data(), text.size());
    if (from > text.size() || !expression_->Match(whole, from, text.size(), RE2::UNANCHORED,
                                                  groups.data(), static_cast<int>(groups.size())))
        return false;
    for (std::size_t i = 0; i < found.size(); ++i) found[i] = {groups[i].data(), groups[i].size()};
    return true;
}

std::vector<Search::Piece> Search::parse_replacement(std::string_view rest) const {
    const auto& names = expression_->NamedCapturingGroups();
    std::vector<Piece> pieces;
    for (std::size_t dollar = rest.find('$'); dollar != std::string_view::npos;
         dollar = rest.find('$')) {
        pieces.push_back({rest.substr(0, dollar)});
        rest.remove_prefix(dollar + 1);
        const std::size_t brace = rest.starts_with('{') ? 1 : 0;
        const std::string_view name(
            rest.begin() + brace,
            std::find_if_not(rest.begin() + brace, rest.end(), is_name_character));
        if (name.empty() || (brace == 1 && !rest.substr(1 + name.size()).starts_with('}'))) {
            pieces.push_back({"$"});
            if (rest.starts_with('$')) rest.remove_prefix(1);
            continue;
        }
        rest.remove_prefix(name.size() + 2 * brace);
        std::size_t number = 0;
        if (!parse_into(name, number)) {
            const auto found = names.find(std::string(name));
            if (found == names.end()) continue;
            number = static_cast<std::size_t>(found->second);
        }
        if (number <= group_count()) pieces.push_back({.group = number});
    }
    pieces.push_back({rest});
    return pieces;
}

}  // namespace dlog::pattern
