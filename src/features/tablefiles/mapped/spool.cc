#include "tablefiles/mapped/spool.h"

#include "base/result.h"

namespace dlog::mapped {

namespace {

constexpr std::size_t kWriteBytes = 256 << 10;

}  // namespace

Result<Spool> Spool::beside(const std::string& path) {
    DLOG_TRY_ASSIGN(files::OpenFile file, converted(files::OpenFile::temporary_near(path)));
    return Spool(std::move(file));
}

Result<void> Spool::add(const tablefile::Row& row) {
    const std::size_t at = unwritten_.size();
    positions_.push_back(written_ + at);
    unwritten_.resize(at + tablefile::change_bytes(row));
    tablefile::write_change(row, MutableBytes(unwritten_).subspan(at));
    return unwritten_.size() < kWriteBytes ? Result<void>() : flush();
}

Result<void> Spool::flush() {
    DLOG_TRY(converted(file_.append(unwritten_)));
    written_ += unwritten_.size();
    unwritten_.clear();
    return {};
}

Result<tablefile::Rows> Spool::rows() {
    DLOG_TRY(flush());
    DLOG_TRY_ASSIGN(mapping_, converted(file_.map(written_)));
    // Verify the spooled rows: the table's checksums are computed from these bytes, and would hide
    // corruption in them.
    for (const std::uint64_t at : positions_) {
        if (tablefile::read_checked_change(mapping_.bytes().subspan(at))) continue;
        return unexpected(error_of("the disk of " + file_.path() + " returned corrupt data"));
    }
    return tablefile::Rows{positions_.size(), [this](std::size_t i) {
                               const ByteView bytes = mapping_.bytes().subspan(positions_[i]);
                               return tablefile::read_change(bytes).value_or(tablefile::Row{});
                           }};
}

}  // namespace dlog::mapped
