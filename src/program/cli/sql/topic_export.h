/// `dlog topic export`: a topic as Parquet files on this machine.
#pragma once

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int topic_export(const Invocation& invocation);

}  // namespace dlog::cli
