/// The users, roles and rules of an earlier time: those of today, with the changes taken back that
/// the audit has since then. Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "access/entries.h"
#include "access/rules.h"
#include "metadata/state.h"

namespace dlog::console {

/// Who may what.
struct Access {
    explicit Access(const metadata::State& state);

    /// Changes are taken back from the last to the first.
    void take_back(const access::Change& change);

    access::Rules rules;
    std::set<std::string> users;
};

/// Returns the change that an event of the audit tells of; it is empty for most. Returns nothing
/// for a change that the event does not spell out: it was too large, or an older node wrote it.
[[nodiscard]] std::optional<access::Change> change_in(std::string_view event);

}  // namespace dlog::console
