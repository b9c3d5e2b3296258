/// The exit codes of the process. docs/guides/cluster/operations.md explains them.
#pragma once

namespace dlog::cli {

enum ExitCode : int {
    kOk = 0,
    kFailed = 1,       ///< The operation failed, or corruption was found.
    kUsage = 2,        ///< The command line or configuration is invalid; nothing was done.
    kUnreachable = 3,  ///< No broker responded.
};

}  // namespace dlog::cli
