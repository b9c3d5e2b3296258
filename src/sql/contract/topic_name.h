/// Which topic a name in SQL means: SQL is blind to case, topics are not.
#pragma once

#include <string>
#include <string_view>

#include "base/ascii.h"

namespace dlog::contract {

/// Returns the name of the topic that is called `name` exactly, else of the one called so in small
/// letters, else of the only one that differs in nothing but case; an empty name if there is none.
/// `topics` is a map by name. Topics for which `may_know` returns false count as absent.
template <class Topics, class MayKnow>
std::string_view name_of_topic(const Topics& topics, std::string_view name, MayKnow may_know) {
    const std::string small = lower_ascii(name);
    for (const std::string_view exact : {name, std::string_view(small)}) {
        const auto found = topics.find(exact);
        if (found != topics.end() && may_know(found->first)) return found->first;
    }
    // Most names are found above: only here is there work for each topic.
    std::string_view only;
    for (const auto& [other, topic] : topics) {
        if (!equal_ignoring_case(other, small) || !may_know(other)) continue;
        if (!only.empty()) return {};
        only = other;
    }
    return only;
}

}  // namespace dlog::contract
