#include "tablefiles/tablefile/writer.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/assert.h"
#include "codec/crc32c.h"
#include "codec/varint.h"
#include "tablefiles/tablefile/atomic_words.h"

namespace dlog::tablefile {

namespace {

using Append = std::function<bool(std::string_view)>;

/// Buffers output into whole blocks and computes their checksums.
class BlockWriter {
  public:
    explicit BlockWriter(const Append& append) : append_(append) {}

    [[nodiscard]] bool has_failed() const { return has_failed_; }
    [[nodiscard]] std::uint64_t position() const { return passed_ + unwritten_.size(); }
    [[nodiscard]] const std::vector<std::uint32_t>& sums() const { return sums_; }

    void add(std::string_view bytes) {
        while (unwritten_.size() + bytes.size() >= kPieceBytes) {
            const std::size_t taken = kPieceBytes - unwritten_.size();
            unwritten_ += bytes.substr(0, taken);
            bytes.remove_prefix(taken);
            flush();
        }
        unwritten_ += bytes;
    }
    template <class T>
    void add_all(const T& numbers) {
        add({reinterpret_cast<const char*>(numbers.data()), numbers.size() * sizeof(numbers[0])});
    }
    void add_size(std::size_t size) {
        std::array<std::uint8_t, codec::kVarlongBytesMax> bytes{};
        add(as_text({bytes.data(), codec::write_unsigned_varlong(bytes.data(), size)}));
    }
    void pad_to(std::uint64_t end) {
        static constexpr std::array<char, kBlockBytes> kZeros{};
        DLOG_ASSERT(position() <= end, position(), end);
        while (position() < end) add({kZeros.data(), std::min(kBlockBytes, end - position())});
    }

    void flush() {
        for (std::size_t at = 0; at + kBlockBytes <= unwritten_.size(); at += kBlockBytes) {
            sums_.push_back(codec::crc32c(as_bytes(unwritten_).subspan(at, kBlockBytes)));
        }
        has_failed_ = has_failed_ || !append_(unwritten_);
        passed_ += unwritten_.size();
        unwritten_.clear();
    }

  private:
    static constexpr std::size_t kPieceBytes = 64 * kBlockBytes;

    const Append& append_;
    std::string unwritten_;
    std::uint64_t passed_ = 0;
    std::vector<std::uint32_t> sums_;
    bool has_failed_ = false;
};

std::vector<std::uint8_t> position_words(const Progress& progress) {
    std::vector<std::uint8_t> words(progress.partitions.size() * kPositionWords * kWordBytes);
    for (std::size_t i = 0; i < progress.partitions.size(); ++i) {
        store_position(words, i, progress.partitions[i]);
    }
    return words;
}

void write_offsets(const std::vector<LatestRow>& by_index, BlockWriter& out) {
    std::array<std::uint64_t, 1> offset{};
    for (const LatestRow& row : by_index) {
        out.add_all(offset);
        offset[0] += row.entry_bytes;
    }
    out.add_all(offset);
}

/// Returns the rows' origins, if the file has a section for them.
std::vector<Origin> write_entries(const std::vector<LatestRow>& by_index, const Rows& rows,
                                  const Header& header, BlockWriter& out) {
    // The rows are scattered in memory. Look up several before copying any, so that their cache
    // misses overlap.
    std::array<Row, 32> ahead;
    std::vector<Origin> origins;
    const bool has_origins = header.partition_count > 1;
    if (has_origins) origins.reserve(by_index.size());
    for (std::size_t first = 0; first < by_index.size() && !out.has_failed();) {
        const auto found = std::span(ahead).first(std::min(ahead.size(), by_index.size() - first));
        for (Row& row : found) row = rows.at(by_index[first++].number);
        for (const Row& row : found) {
            const std::uint64_t start = out.position();
            const std::string_view value = row.value.value_or("");
            out.add_size(row.key.size());
            out.add_size(value.size());
            out.add(row.key);
            out.add(value);
            if (header.stride != 0) out.pad_to(start + header.stride);
            if (has_origins) origins.push_back(row.origin);
        }
    }
    return origins;
}

}  // namespace

std::optional<TableWriter> TableWriter::plan(Description description, Rows rows,
                                             const hashing::ForEach& for_each) {
    std::optional<LatestRows> latest = find_latest(rows, description.secret, for_each);
    if (!latest) return std::nullopt;
    std::erase_if(latest->rows, [](const LatestRow& row) { return row.entry_bytes == 0; });
    std::vector<std::uint64_t> hashes(latest->rows.size());
    std::ranges::transform(latest->rows, hashes.begin(), &LatestRow::hash);
    auto function = hashing::build_function(hashes, description.builder, for_each);
    if (!function) return std::nullopt;
    hashes = std::vector<std::uint64_t>();

    TableWriter writer;
    writer.function_ = *std::move(function);
    writer.header_ = {
        .builder = description.builder,
        .secret = description.secret,
        .topic_id = description.topic_id,
        .key_count = static_cast<std::uint32_t>(latest->rows.size()),
        .partition_count = static_cast<std::uint32_t>(description.progress.partitions.size()),
        .name_bytes = static_cast<std::uint32_t>(description.topic.size()),
        .function_bytes = static_cast<std::uint32_t>(writer.function_.size()),
        .has_ranks = description.has_ranks,
        .skips_misplaced = description.skips_misplaced};
    const auto view =
        hashing::PerfectHash::view(writer.function_, description.builder, writer.header_.key_count);
    DLOG_ASSERT(view.has_value(), description.builder, writer.header_.key_count);
    writer.by_index_.resize(latest->rows.size());
    for (const LatestRow& row : latest->rows) {
        LatestRow& place = writer.by_index_[view->index_of(row.hash)];
        DLOG_ASSERT(place.entry_bytes == 0, row.hash, place.hash);
        place = row;
    }
    writer.choose_stride();
    writer.description_ = std::move(description);
    writer.rows_ = std::move(rows);
    writer.spread_keys_ = latest->spread_keys;
    return writer;
}

/// Fixed-size entries save one cache miss per lookup, which justifies up to 50% more space.
void TableWriter::choose_stride() {
    std::uint64_t sum = 0;
    std::uint32_t greatest = 0;
    for (const LatestRow& row : by_index_) {
        sum += row.entry_bytes;
        greatest = std::max(greatest, row.entry_bytes);
    }
    const std::uint64_t padded = std::uint64_t{greatest} * by_index_.size();
    const bool has_stride = padded <= (sum + by_index_.size() * kWordBytes) / 2 * 3;
    header_.stride = has_stride ? greatest : 0;
    header_.entry_bytes = has_stride ? padded : sum;
}

void TableWriter::write(const Append& append) const {
    const Layout layout(header_);
    const std::vector<std::uint8_t> positions = position_words(description_.progress);
    BlockWriter out(append);
    out.add_all(write_header(header_));
    out.add(description_.topic);
    out.pad_to(layout.positions);
    out.add_all(positions);
    out.add_all(function_);
    out.pad_to(layout.offsets);
    if (header_.stride == 0) write_offsets(by_index_, out);
    out.pad_to(layout.entries);
    const std::vector<Origin> origins = write_entries(by_index_, rows_, header_, out);
    if (out.has_failed()) return;
    out.pad_to(layout.origins);
    out.add_all(origins);
    if (header_.has_ranks) {
        for (const LatestRow& row : by_index_) out.add_all(std::array{rows_.at(row.number).rank});
    }
    out.pad_to(layout.sums);
    out.flush();

    out.add_all(std::vector(out.sums()));
    out.pad_to(layout.status);
    std::vector<std::uint8_t> status(layout.slots - layout.status);
    clear_words(status);
    store_time(status, kWrittenAsOf, description_.progress.as_of);
    out.add_all(status);
    out.flush();
}

}  // namespace dlog::tablefile
