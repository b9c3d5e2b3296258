/// `dlog bench produce`, `dlog bench consume` and `dlog bench e2e` generate load and measure
/// throughput and latency.
#pragma once

namespace dlog::cli {

struct Invocation;

int bench_produce(const Invocation& invocation);
int bench_consume(const Invocation& invocation);
int bench_e2e(const Invocation& invocation);

}  // namespace dlog::cli
