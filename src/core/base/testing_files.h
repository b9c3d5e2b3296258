/// Locates files in the source tree for tests: test data, and documentation that tests verify.
#pragma once

#include <string>
#include <string_view>

namespace dlog {

/// Resolves a path relative to the repository root: "src/core/format/record/testdata/a.txt".
[[nodiscard]] std::string source_path(std::string_view name);

}  // namespace dlog
