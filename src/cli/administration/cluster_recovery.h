/// `dlog cluster recover`: unclean recovery of partitions, or of a whole cluster, after most of
/// their nodes are lost.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int cluster_recover(const Invocation& invocation);

/// The flags shared by partition recovery and controller recovery.
struct RecoveryMode {
    bool is_dry_run = false;
    bool asks = true;
    bool is_json = false;
};

/// Summarizes the partitions of the coordinator topics, whose hundred rows would swamp the table.
class CoordinatorRows {
  public:
    /// Counts the row and returns true if it should be omitted from the table.
    [[nodiscard]] bool take(std::string_view topic);
    /// Returns the summary line, or an empty string if no row was omitted.
    [[nodiscard]] std::string text() const;

  private:
    std::size_t count_ = 0;
};

/// `dlog cluster recover --data-dir`.
[[nodiscard]] int rescue_dir(const Invocation& invocation, RecoveryMode mode);

}  // namespace dlog::cli
