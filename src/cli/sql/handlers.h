/// The handlers of this module's commands. Each returns the exit code.
#pragma once

namespace dlog::cli {

struct Invocation;

/// `dlog schema` checks that a mapping from an old schema to a new one is valid, and replaces the
/// old tables with views.
int schema_check(const Invocation& invocation);
int schema_migrate(const Invocation& invocation);

/// `dlog topic export` writes a topic to local Parquet files.
[[nodiscard]] int topic_export(const Invocation& invocation);

/// `dlog topic import` creates a table from local files, or appends them to one.
[[nodiscard]] int topic_import(const Invocation& invocation);

/// `dlog topic infer` infers columns from a topic's records.
int topic_infer(const Invocation& invocation);

}  // namespace dlog::cli
