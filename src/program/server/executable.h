/// Where this program lies, and what it does differently if it comes from the tarball.
///
/// The tarball brings its own C library. There a launcher starts that library's loader, which loads
/// the program (tools/package/launcher.c). So the kernel takes the loader for the program.
#pragma once

#include <string>

namespace dlog::server {

/// The folder of the file that the kernel runs, without symbolic links. Empty if it is unknown.
[[nodiscard]] std::string program_folder();

/// A path that starts this program once more.
[[nodiscard]] std::string own_program();

/// Like `executable`, but also valid in other processes.
[[nodiscard]] std::string own_program_path();

/// Keeps the tarball's libraries from looking for the modules and files of the machine's own, which
/// may be of any version. Does nothing outside of the tarball. Call it before any thread starts.
void prepare_bundled_libraries();

}  // namespace dlog::server
