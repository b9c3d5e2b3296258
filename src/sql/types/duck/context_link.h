/// Cancels the work that one connection does on behalf of another.
#pragma once

#include <ctime>
#include <list>
#include <optional>

#include "duck/duckdb.h"

namespace dlog::duck {

/// While it exists, `helper` is interrupted within 50 ms after `source` is, or after the creating
/// thread has used about `cpu_seconds_max`. It starts by clearing an earlier interrupt of `helper`.
/// The creating thread must destroy it.
class ContextLink {
  public:
    ContextLink(duckdb::ClientContext& source, duckdb::ClientContext& helper,
                std::optional<std::time_t> cpu_seconds_max = {});
    ContextLink(const ContextLink&) = delete;
    ContextLink& operator=(const ContextLink&) = delete;
    ~ContextLink();

    /// Follows the links from a helper to their first source. Returns `context` if it has none.
    static duckdb::ClientContext& origin_of(duckdb::ClientContext& context);

  private:
    struct Monitor;

    duckdb::ClientContext& source_;
    duckdb::ClientContext& helper_;
    const std::optional<std::time_t> cpu_seconds_max_;
    clockid_t clock_ = CLOCK_MONOTONIC;
    /// The monitor sets this, so that short work needs no system call.
    std::optional<std::time_t> first_second_;
    std::list<ContextLink*>::iterator place_;
};

}  // namespace dlog::duck
