/// `dlog topic export` writes a topic to local Parquet files.
#pragma once

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int topic_export(const Invocation& invocation);

}  // namespace dlog::cli
