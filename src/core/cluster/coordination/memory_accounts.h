/// Attributes the memory of coordinators to the owners of groups and transactional ids.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

namespace dlog::coordination {

/// Returns the sum to which the estimated bytes of this id are added, or null to skip the id.
using MemoryAccounts = std::function<std::size_t*(std::string_view id)>;

/// The estimates for a group, member or transactional id, and for one item of it, without text.
inline constexpr std::size_t kEntityBytes = 512;
inline constexpr std::size_t kItemBytes = 192;

}  // namespace dlog::coordination
