/// The table functions that read packed samples
/// (docs/guides/telemetry/telemetry-ingestion.md#packed-samples).
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Registers `metric_samples()`, which returns the rows of `dlog_metrics` and of its packs, and
/// `dlog_packed_rows(part, offsets)`, with which PromQL reads a part of the packs that it lists.
void add_metric_samples(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
