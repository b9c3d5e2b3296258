/// Resolves SQL names, which are case-insensitive, to topic names, which are case-sensitive.
#pragma once

#include <string>
#include <string_view>

#include "base/ascii.h"

namespace dlog::contract {

/// Returns the exact match for `name`, else the lowercase match, else the only case-insensitive
/// match, else an empty name. `topics` is a map keyed by name. Topics for which `may_know` returns
/// false are ignored.
template <class Topics, class MayKnow>
std::string_view name_of_topic(const Topics& topics, std::string_view name, MayKnow may_know) {
    const std::string small = lower_ascii(name);
    for (const std::string_view exact : {name, std::string_view(small)}) {
        const auto found = topics.find(exact);
        if (found != topics.end() && may_know(found->first)) return found->first;
    }
    // This linear scan is rare, because the lookups above resolve most names.
    std::string_view only;
    for (const auto& [other, topic] : topics) {
        if (!equal_ignoring_case(other, small) || !may_know(other)) continue;
        if (!only.empty()) return {};
        only = other;
    }
    return only;
}

}  // namespace dlog::contract
