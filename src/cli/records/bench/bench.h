/// `dlog bench produce`, `dlog bench consume` and `dlog bench e2e` generate load and measure
/// throughput and latency.
#pragma once

#include <vector>

namespace dlog::cli {

struct Command;
struct Invocation;

int bench_produce(const Invocation& invocation);
int bench_consume(const Invocation& invocation);
int bench_e2e(const Invocation& invocation);

[[nodiscard]] std::vector<Command> bench_commands();

}  // namespace dlog::cli
