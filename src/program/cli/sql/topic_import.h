/// `dlog topic import` creates a table from local files, or appends them to one.
#pragma once

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int topic_import(const Invocation& invocation);

}  // namespace dlog::cli
