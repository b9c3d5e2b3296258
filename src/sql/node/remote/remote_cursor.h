/// Reads an offset range of a partition through the node.
#pragma once

#include <cstdint>
#include <memory>

#include "contract/log.h"
#include "remote/node_link.h"

namespace dlog::remote {

/// The cursor prefetches one response ahead of its reader. `number` must be unique in the session.
[[nodiscard]] std::unique_ptr<contract::Cursor> open_cursor(NodeLink& link, std::int64_t session,
                                                            std::int64_t number,
                                                            contract::Scan scan);

}  // namespace dlog::remote
