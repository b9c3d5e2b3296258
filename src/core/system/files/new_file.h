/// Creates a file atomically: it appears complete or not at all.
#pragma once

#include <expected>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>

namespace dlog::files {

/// The file is anonymous while it is written, has a hidden name after `close`, and has its final
/// name after `publish`. Destroying it before `publish` deletes it. Errors are user-facing.
class NewFile {
  public:
    using Done = std::expected<void, std::string>;

    /// Fails if `path` is something other than a regular file.
    [[nodiscard]] static std::expected<std::unique_ptr<NewFile>, std::string> create(
        const std::filesystem::path& path);
    NewFile(const NewFile&) = delete;
    NewFile& operator=(const NewFile&) = delete;
    ~NewFile();

    [[nodiscard]] Done append(std::string_view bytes);
    /// Returns when the bytes are on stable storage.
    [[nodiscard]] Done close();
    /// Call after `close`. Replaces any existing file of the same name.
    [[nodiscard]] Done publish();
    [[nodiscard]] const std::filesystem::path& path() const { return path_; }

  private:
    explicit NewFile(std::filesystem::path path);
    [[nodiscard]] Done flush();
    /// Builds an error message from `errno`.
    [[nodiscard]] std::unexpected<std::string> cannot_write() const;

    const std::filesystem::path path_;
    const std::filesystem::path hidden_;
    int descriptor_ = -1;
    bool has_hidden_name_ = false;
    std::string unwritten_;
};

/// Creates or replaces a small file through a `NewFile`.
[[nodiscard]] NewFile::Done replace_file(const std::filesystem::path& path, std::string_view text);

}  // namespace dlog::files
