/// Finds the topic scans whose rows need not be in log order, so that they read clustered files
/// without sorting them back. Any operator that is not listed here gets log order.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Registers the optimizer pass that sets `ScanData::order`.
void register_scan_orders(duckdb::DBConfig& config);

}  // namespace dlog::duck
