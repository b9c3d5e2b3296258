#include "backup/selection.h"

#include <algorithm>
#include <set>

#include "pattern/search.h"

namespace dlog::backup {

Result<std::vector<std::string>> Selection::choose(const std::vector<std::string>& names,
                                                   const std::string& owner) const {
    std::set<std::string> chosen;
    if (is_all()) chosen.insert(names.begin(), names.end());
    if (!pattern.empty()) {
        const auto search = pattern::Search::make("^(?:" + pattern + ")$", false);
        if (!search) return failed("the pattern cannot be used: " + search.error());
        for (const std::string& name : names) {
            if (search->find(name, 0, {})) chosen.insert(name);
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
        const auto search = pattern::Search::make("^(?:" + one + ")$", false);
        if (!search) return failed("the pattern cannot be used: " + search.error());
        std::erase_if(names, [&](const std::string& name) {
            return static_cast<bool>(search->find(name, 0, {}));
        });
    }
    return names;
}

}  // namespace dlog::backup
