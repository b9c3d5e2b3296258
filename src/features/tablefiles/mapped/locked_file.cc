#include "tablefiles/mapped/locked_file.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/result.h"
#include "files/new_file.h"

namespace dlog::mapped {

namespace {

using files::OpenFile;

constexpr std::uint64_t kGrowthBytes = 1 << 20;

/// Also works on a file with corrupt entries, whose readers need the replacement most.
Result<void> mark_replaced(const std::string& path) {
    if (!files::identity_of(path)) return {};
    DLOG_TRY_ASSIGN(const OpenFile file, converted(OpenFile::open(path, OpenFile::Mode::kChange)));
    const auto header = read_header(file);
    if (!header) return {};
    DLOG_TRY_ASSIGN(const files::Mapping mapping,
                    converted(file.map(tablefile::Layout(*header).slots)));
    tablefile::set_replaced(mapping.bytes(), *header, true);
    return {};
}

}  // namespace

Result<std::optional<OpenFile>> try_lock(const std::string& path) {
    std::error_code failed;
    const std::filesystem::path dir = std::filesystem::path(path).parent_path();
    if (!dir.empty() && !std::filesystem::exists(dir, failed) && !failed) {
        return unexpected(error_of("no such directory: " + dir.string()));
    }
    // Symbolic links to one file share its lock.
    const std::filesystem::path target = std::filesystem::canonical(path, failed);
    const std::string name = (failed ? path : target.string()) + ".lock";
    DLOG_TRY_ASSIGN(OpenFile file, converted(OpenFile::open(name, OpenFile::Mode::kLock)));
    DLOG_TRY_ASSIGN(const bool is_locked, converted(file.try_lock()));
    return is_locked ? std::optional(std::move(file)) : std::nullopt;
}

Result<void> publish(const std::string& path, const tablefile::TableWriter& writer) {
    DLOG_TRY_ASSIGN(const auto file, converted(files::NewFile::create(path)));
    files::NewFile::Done appended;
    writer.write([&](std::string_view bytes) {
        appended = file->append(bytes);
        return appended.has_value();
    });
    DLOG_TRY(converted(std::move(appended)));
    DLOG_TRY(converted(file->close()));
    DLOG_TRY(mark_replaced(path));
    return converted(file->publish());
}

Result<LockedFile> LockedFile::take(std::unique_ptr<MappedFile> file) {
    const std::string& path = file->file.path();
    DLOG_TRY_ASSIGN(const std::uint64_t used, converted(file->table.tail().file_bytes(), path));
    // After a power loss, the file may contain appended pages beyond its recorded end, so truncate
    // them.
    DLOG_TRY(converted(file->file.cut(used)));
    DLOG_TRY_ASSIGN(const tablefile::TailWriter tail,
                    converted(tablefile::TailWriter::open(file->mapping.bytes(),
                                                          file->table.header(), file->owner),
                              path));
    return LockedFile(std::move(file), tail, used);
}

Result<bool> LockedFile::append(const tablefile::Row& row) {
    const tablefile::Header& header = file_->table.header();
    const std::string& path = file_->file.path();
    if (header.partition_count > 1 || header.has_ranks) {
        DLOG_TRY_ASSIGN(const auto held, converted(file_->table.row_of(row.key), path));
        if (held && !row.replaces(*held)) return true;
    }
    const std::optional<std::uint64_t> needed = tail_.file_bytes_for(row);
    if (!needed) return false;
    if (*needed > allocated_) {
        const std::uint64_t end = std::min(*needed + kGrowthBytes, file_->mapping.bytes().size());
        DLOG_TRY(converted(file_->file.allocate(allocated_, end)));
        allocated_ = end;
    }
    DLOG_TRY(converted(tail_.append(row, hashing::hash_key(row.key, header.secret)), path));
    return true;
}

bool LockedFile::check_name() {
    if (files::identity_of(file_->file.path()) == file_->file.identity()) return true;
    tablefile::set_replaced(file_->mapping.bytes(), file_->table.header(), true);
    return false;
}

}  // namespace dlog::mapped
