/// A table file in a reader's memory.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "files/open_file.h"
#include "mapped/error.h"
#include "tablefile/table.h"

namespace dlog::mapped {

/// One file, whatever becomes of its name. The mapping leaves room for the whole tail.
struct MappedFile {
    [[nodiscard]] static Result<std::unique_ptr<MappedFile>> open(const std::string& path,
                                                                  files::OpenFile::Mode mode);
    files::OpenFile file;
    files::Mapping mapping;
    tablefile::Owner owner;
    tablefile::Table table;
};

[[nodiscard]] Result<tablefile::Header> read_header(const files::OpenFile& file);

/// The file that a name leads to: if its keeper replaces it, the next call goes on with the new
/// one. Belongs to one thread. All that it returns is valid until the next call.
class MappedTable {
  public:
    [[nodiscard]] static Result<MappedTable> open(const std::string& path);

    [[nodiscard]] Result<MappedFile*> current();
    /// Returns nothing if the key is not there.
    [[nodiscard]] Result<std::optional<std::string_view>> get(std::string_view key);
    [[nodiscard]] Result<tablefile::Progress> progress();

  private:
    MappedTable(std::string path, std::unique_ptr<MappedFile> file);
    [[nodiscard]] Result<void> reopen();

    std::string path_;  ///< absolute, since the program may change its folder
    std::unique_ptr<MappedFile> file_;
};

/// Returns the path itself if the current folder is not known.
[[nodiscard]] std::string absolute(const std::string& path);

}  // namespace dlog::mapped
