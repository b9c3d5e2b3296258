#include "tablefiles/mapped/mapped_table.h"

#include <filesystem>
#include <utility>

#include "base/result.h"

namespace dlog::mapped {

Result<tablefile::Header> read_header(const files::OpenFile& file) {
    DLOG_TRY_ASSIGN(const std::string start, converted(file.read_start(tablefile::kHeaderBytes)));
    DLOG_TRY_ASSIGN(const tablefile::Header header,
                    converted(tablefile::read_header(as_bytes(start)), file.path()));
    DLOG_TRY_ASSIGN(const std::uint64_t size, converted(file.size()));
    if (size < tablefile::Layout(header).slots) {
        return unexpected(error_of(tablefile::Error::kCut, file.path()));
    }
    return header;
}

Result<std::unique_ptr<MappedFile>> MappedFile::open(const std::string& path,
                                                     files::OpenFile::Mode mode) {
    DLOG_TRY_ASSIGN(files::OpenFile file, converted(files::OpenFile::open(path, mode)));
    DLOG_TRY_ASSIGN(const tablefile::Header header, read_header(file));
    DLOG_TRY_ASSIGN(files::Mapping mapping, converted(file.map(tablefile::Layout(header).end)));
    // The device number is omitted, because it differs between containers.
    DLOG_TRY_ASSIGN(const std::string boot, converted(files::boot_id()));
    const tablefile::Owner owner{hashing::hash_key(boot, {.low = file.identity().inode})};
    DLOG_TRY_ASSIGN(tablefile::Table table,
                    converted(tablefile::Table::open(mapping.bytes(), owner), path));
    // Read the end of the appended rows before the file size, because the writer grows the file
    // before it appends.
    DLOG_TRY_ASSIGN(const std::uint64_t needed, converted(table.tail().file_bytes(), path));
    DLOG_TRY_ASSIGN(const std::uint64_t size, converted(file.size()));
    if (size < needed) return unexpected(error_of(tablefile::Error::kCut, path));
    return std::unique_ptr<MappedFile>(
        new MappedFile{std::move(file), std::move(mapping), owner, std::move(table)});
}

MappedTable::MappedTable(std::string path, std::unique_ptr<MappedFile> file)
    : path_(std::move(path)), file_(std::move(file)) {}

Result<MappedTable> MappedTable::open(const std::string& path) {
    DLOG_TRY_ASSIGN(auto file, MappedFile::open(path, files::OpenFile::Mode::kRead));
    return MappedTable(absolute(path), std::move(file));
}

Result<MappedFile*> MappedTable::current() {
    if (file_->table.tail().is_replaced().value_or(true)) [[unlikely]] {
        DLOG_TRY(reopen());
    }
    return file_.get();
}

/// The "replaced" flag is set just before the new file appears, and stays set if the refresher was
/// killed in between. So the path may still name the current file.
Result<void> MappedTable::reopen() {
    const std::optional<files::Identity> named = files::identity_of(path_);
    if (!named || *named == file_->file.identity()) return {};
    DLOG_TRY_ASSIGN(file_, MappedFile::open(path_, files::OpenFile::Mode::kRead));
    return {};
}

Result<std::optional<std::string_view>> MappedTable::get(std::string_view key) {
    DLOG_TRY_ASSIGN(MappedFile* const file, current());
    return converted(file->table.get(key), file->file.path());
}

Result<tablefile::Progress> MappedTable::progress() {
    DLOG_TRY_ASSIGN(const MappedFile* const file, current());
    return converted(file->table.tail().progress(), file->file.path());
}

std::string absolute(const std::string& path) {
    std::error_code failed;
    const std::filesystem::path whole = std::filesystem::absolute(path, failed);
    return failed ? path : whole.string();
}

}  // namespace dlog::mapped
