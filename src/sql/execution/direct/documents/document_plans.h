/// The plan rewrites for JSON documents in keyed tables.
#pragma once

#include "operators/keyed_scan.h"

namespace dlog::duck {

/// Returns `passes`, extended to the scans that they do not replace.
[[nodiscard]] SearchPasses with_document_passes(SearchPasses passes);

}  // namespace dlog::duck
