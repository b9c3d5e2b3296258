/// A profile stores a cluster's address and credentials under a name. Each is a file of
/// `name=value` lines with librdkafka property names, so kcat can read it too (`kcat -F FILE`).
#pragma once

#include <expected>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::cli {

struct Command;
struct Invocation;

using Settings = std::map<std::string, std::string>;

/// Returns the path of the profile's file, which may not exist. Fails if the name is invalid.
[[nodiscard]] std::expected<std::string, std::string> profile_path(std::string_view name);

/// Loads a profile. Errors are user-facing messages that name the file.
[[nodiscard]] std::expected<Settings, std::string> read_profile(std::string_view name);
/// Replaces the file atomically. Only its owner can read it.
[[nodiscard]] std::expected<void, std::string> write_profile(std::string_view name,
                                                             const Settings& settings);

/// Like `write_profile`, for any file in the directory of profiles.
[[nodiscard]] std::expected<void, std::string> write_private_file(const std::string& path,
                                                                  const std::string& text);

int profile_add(const Invocation& invocation);
int profile_list(const Invocation& invocation);
int profile_remove(const Invocation& invocation);

[[nodiscard]] std::vector<Command> profile_commands();

}  // namespace dlog::cli
