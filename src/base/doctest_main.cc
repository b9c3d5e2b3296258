#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <doctest/doctest.h>

#include "base/testing_files.h"

// Tests are run from the root of the tree. Without the path of their clone in them, clones share
// the compiler cache.
std::string dlog::source_path(std::string_view name) {
    return std::string(name);
}
