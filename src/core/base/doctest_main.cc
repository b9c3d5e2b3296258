#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <doctest/doctest.h>

#include "base/testing_files.h"

// Tests run from the repository root. Test binaries contain no absolute path, so several clones can
// share the compiler cache.
std::string dlog::source_path(std::string_view name) {
    return std::string(name);
}
