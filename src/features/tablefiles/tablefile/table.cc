#include "tablefiles/tablefile/table.h"

#include "base/result.h"
#include "codec/crc32c.h"

namespace dlog::tablefile {

Result<Table> Table::open(ByteView file, Owner owner) {
    DLOG_TRY_ASSIGN(const Header header, read_header(file));
    if (file.size() < Layout(header).slots) return unexpected(Error::kCut);
    DLOG_TRY_ASSIGN(Entries entries, Entries::open(file, header));
    return Table(file, header, std::move(entries), owner);
}

std::string_view Table::topic() const {
    return as_text(file_.subspan(Layout(header_).name, header_.name_bytes));
}

std::uint32_t Table::checksum() const {
    const Layout layout(header_);
    return codec::crc32c(file_.first(layout.status).subspan(layout.sums));
}

Result<std::optional<std::string_view>> Table::get(std::string_view key) {
    const std::uint64_t hash = hashing::hash_key(key, header_.secret);
    DLOG_TRY_ASSIGN(const std::optional<Row> change, tail_.find(key, hash));
    if (change) return change->value;
    if (header_.key_count == 0) return std::nullopt;
    DLOG_TRY_ASSIGN(const Row row, entries_.row_at(entries_.index_of(hash)));
    return row.key == key ? row.value : std::nullopt;
}

Result<std::optional<Row>> Table::row_of(std::string_view key) {
    const std::uint64_t hash = hashing::hash_key(key, header_.secret);
    DLOG_TRY_ASSIGN(const std::optional<Row> change, tail_.find(key, hash));
    if (change) return change;
    if (header_.key_count == 0) return std::nullopt;
    const std::uint32_t index = entries_.index_of(hash);
    DLOG_TRY_ASSIGN(Row row, entries_.row_at(index));
    if (row.key != key) return std::nullopt;
    DLOG_TRY_ASSIGN(row.origin, entries_.origin_at(index));
    DLOG_TRY_ASSIGN(row.rank, entries_.rank_at(index));
    return row;
}

Result<Rows> Table::checked_rows() {
    DLOG_TRY_ASSIGN(Rows entries, entries_.checked_rows());
    DLOG_TRY_ASSIGN(Rows changes, tail_.checked_rows());
    return std::move(entries) + std::move(changes);
}

Result<std::size_t> Table::verify() {
    DLOG_TRY_ASSIGN(const Rows rows, checked_rows());
    for (std::size_t i = 0; i < rows.count; ++i) {
        const std::string_view key = rows.at(i).key;
        const std::uint64_t hash = hashing::hash_key(key, header_.secret);
        if (i < header_.key_count) {
            if (entries_.index_of(hash) != i) return unexpected(Error::kCorrupt);
            continue;
        }
        DLOG_TRY_ASSIGN(const std::optional<Row> latest, tail_.find(key, hash));
        // The writer may have appended the last change without adding it to the hash table yet.
        const bool is_found = latest && latest->key.data() >= key.data();
        if (!is_found && i + 1 < rows.count) return unexpected(Error::kCorrupt);
    }
    return rows.count - header_.key_count;
}

}  // namespace dlog::tablefile
