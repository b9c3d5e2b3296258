/// `dlog log check` verifies a data directory that no node is using.
#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <vector>

#include "cli/records/files/other_files.h"

namespace dlog::cli {

/// A problem or an informational note.
struct CheckFinding {
    std::string file;
    std::uint64_t position = 0;
    std::string text;
    /// False if a restart repairs it without loss, for example a torn tail that was never
    /// acknowledged.
    bool is_corruption = true;
};

struct CheckReport {
    std::vector<CheckFinding> findings;
    std::uint64_t partitions = 0;
    std::uint64_t segments = 0;
    std::uint64_t batches = 0;
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;

    [[nodiscard]] bool has_corruption() const;
};

/// Formats one line per finding, plus the totals. With `is_quiet`, only corruption is listed.
[[nodiscard]] std::string check_text(const CheckReport& report, bool is_quiet);
/// Formats one JSON object and a newline. With `is_quiet`, only corruption is listed.
[[nodiscard]] std::string check_json(const CheckReport& report, bool is_quiet);

/// Checks all files under `dir` as the next startup will see them, that is, after
/// storage/swap_recovery.h has repaired any interrupted compaction. Returns an error if the check
/// cannot start.
[[nodiscard]] std::expected<CheckReport, std::string> check_dir(
    const std::string& dir, std::span<const KnownFile> known = {});

}  // namespace dlog::cli
