/// For tests of the core that also need a feature.
#pragma once

#include <doctest/doctest.h>

#include "server/feature.h"

namespace dlog::server {

/// Skips a test case in a build whose only `Feature` is SQL.
inline doctest::skip needs_features() {
    return doctest::skip(features().size() == 1);
}

}  // namespace dlog::server
