/// Reads a table file through a memory mapping.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "files/open_file.h"
#include "tablefiles/mapped/error.h"
#include "tablefiles/tablefile/table.h"

namespace dlog::mapped {

/// One memory-mapped table file, which stays valid if it is renamed or replaced. The mapping
/// reserves address space for rows appended later.
struct MappedFile {
    [[nodiscard]] static Result<std::unique_ptr<MappedFile>> open(const std::string& path,
                                                                  files::OpenFile::Mode mode);
    files::OpenFile file;
    files::Mapping mapping;
    tablefile::Owner owner;
    tablefile::Table table;
};

[[nodiscard]] Result<tablefile::Header> read_header(const files::OpenFile& file);

/// The table file at a path. If the refresher replaces the file, the next call switches to the new
/// one. Not thread-safe. Returned values are valid until the next call.
class MappedTable {
  public:
    [[nodiscard]] static Result<MappedTable> open(const std::string& path);

    [[nodiscard]] Result<MappedFile*> current();
    /// Returns nothing if the key is absent.
    [[nodiscard]] Result<std::optional<std::string_view>> get(std::string_view key);
    [[nodiscard]] Result<tablefile::Progress> progress();

  private:
    MappedTable(std::string path, std::unique_ptr<MappedFile> file);
    [[nodiscard]] Result<void> reopen();

    std::string path_;  ///< Absolute, since the working directory may change.
    std::unique_ptr<MappedFile> file_;
};

/// Returns `path` unchanged if the working directory is unknown.
[[nodiscard]] std::string absolute(const std::string& path);

}  // namespace dlog::mapped
