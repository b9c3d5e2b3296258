#include "transfer/stored/selection.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/result.h"
#include "strings/pattern/search.h"

namespace dlog::transfer::stored {

namespace {

Result<pattern::Search> whole_name_search(const std::string& text) {
    auto search = pattern::Search::make("^(?:" + text + ")$", false);
    if (!search) return failed("invalid pattern: " + search.error());
    return *std::move(search);
}

}  // namespace

Result<std::vector<std::string>> Selection::choose(const std::vector<std::string>& names,
                                                   const std::string& owner) const {
    std::set<std::string> chosen;
    if (is_all()) chosen.insert(names.begin(), names.end());
    if (!pattern.empty()) {
        DLOG_TRY_ASSIGN(const pattern::Search search, whole_name_search(pattern));
        for (const std::string& name : names) {
            if (search.find(name, 0, {})) chosen.insert(name);
        }
        if (chosen.empty()) {
            return failed(owner + " has no topic that matches " + pattern,
                          "the pattern is a regular expression for the whole name, as in 'shop.*'");
        }
    }
    for (const std::string& name : topics) {
        if (std::ranges::find(names, name) == names.end()) {
            return failed(owner + " has no topic " + name,
                          "the destination comes first, and the topics after it");
        }
        chosen.insert(name);
    }
    return std::vector(chosen.begin(), chosen.end());
}

Result<std::vector<std::string>> Selection::without_excluded(std::vector<std::string> names) const {
    for (const std::string& one : excluded) {
        DLOG_TRY_ASSIGN(const pattern::Search search, whole_name_search(one));
        std::erase_if(names, [&](const std::string& name) {
            return static_cast<bool>(search.find(name, 0, {}));
        });
    }
    return names;
}

std::vector<std::string> Selection::among(std::vector<std::string> names) const {
    names = without_excluded(std::move(names)).value_or(std::vector<std::string>());
    if (is_all()) return names;
    const auto search = whole_name_search(pattern);
    std::erase_if(names, [&](const std::string& name) {
        return std::ranges::count(topics, name) == 0 && !(search && search->find(name, 0, {}));
    });
    return names;
}

}  // namespace dlog::transfer::stored
