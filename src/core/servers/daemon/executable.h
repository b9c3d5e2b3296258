/// Locates the running executable, and adapts the process when it runs from the tarball.
///
/// The tarball bundles its own C library. A launcher (tools/package/launcher.c) starts that
/// library's dynamic loader, which loads the program, so the kernel reports the loader as the
/// executable.
#pragma once

#include <expected>
#include <string>
#include <string_view>

namespace dlog::daemon {

/// Returns the directory of the running executable, with symbolic links resolved. Empty if unknown.
[[nodiscard]] std::string program_dir();

/// Returns the path of another of DLog's programs: in ../lib/dlog once installed, and otherwise
/// next to the running one.
[[nodiscard]] std::string find_program(std::string_view name);
/// Returns the path of the optional program `dlog-tunnel`, or a message that says how to install
/// it.
[[nodiscard]] std::expected<std::string, std::string> find_tunnel_program();

/// Returns a path that starts `dlog`, which is usually this program.
[[nodiscard]] std::string own_program();

/// Like `own_program`, but the path is also valid in other processes.
[[nodiscard]] std::string own_program_path();

/// Prevents the bundled libraries from loading the host's modules and files, whose versions may be
/// incompatible. Does nothing outside the tarball. Call it before any thread starts.
void prepare_bundled_libraries();

}  // namespace dlog::daemon
