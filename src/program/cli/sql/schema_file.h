/// `dlog schema` checks that a mapping from an old schema to a new one is valid, and replaces the
/// old tables with views.
#pragma once

namespace dlog::cli {

struct Invocation;

int schema_check(const Invocation& invocation);
int schema_migrate(const Invocation& invocation);

}  // namespace dlog::cli
