/// The program's side of a `Subprocess`. These functions block.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::subprocess {

/// Limits the process to the memory that its arguments name, and to system calls without files,
/// sockets or processes. Load shared libraries first. Prints the reason and exits on failure.
void enter_sandbox(int argc, char** argv);

/// Returns nothing when the node has closed the stream.
[[nodiscard]] std::optional<std::string> read_request();
/// A failure is noticed by the next `read_request`.
void write_response(std::string_view response);

/// These two are for a program with several streams. `receive_all` fails at the end of the stream.
[[nodiscard]] bool receive_all(int stream, char* at, std::size_t size);
void send_all(int stream, std::string_view bytes);

}  // namespace dlog::subprocess
