/// The row and table locks of one transaction, from outside the node process.
#pragma once

#include <cstdint>
#include <memory>

#include "contract/locks.h"
#include "remote/node_link.h"

namespace dlog::remote {

/// `number` is unique in the session. `link` must outlive the result.
[[nodiscard]] std::shared_ptr<contract::Locks> open_locks(NodeLink& link, std::int64_t session,
                                                          std::int64_t number, WaitHooks waits);

}  // namespace dlog::remote
