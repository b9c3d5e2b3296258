/// `dlog cluster rescue`: partitions, or a whole cluster, go on although most of their nodes are
/// lost.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int cluster_rescue(const Invocation& invocation);

/// The flags that both kinds of rescue have.
struct RescueMode {
    bool is_dry_run = false;
    bool asks = true;
    bool is_json = false;
};

/// Counts the partitions of the coordinators' topics, whose hundred rows would hide all others.
class CoordinatorRows {
  public:
    /// Returns true if the row is counted, and is to be left out of the table.
    [[nodiscard]] bool take(std::string_view topic);
    /// A line for below the table. Empty if no row was left out.
    [[nodiscard]] std::string text() const;

  private:
    std::size_t count_ = 0;
};

/// `dlog cluster rescue --data-dir`.
[[nodiscard]] int rescue_folder(const Invocation& invocation, RescueMode mode);

}  // namespace dlog::cli
