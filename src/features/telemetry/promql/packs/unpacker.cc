#include "telemetry/promql/packs/unpacker.h"

#include <algorithm>
#include <deque>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/sqlstate.h"
#include "codec/compression.h"

namespace dlog::packs {
namespace {

/// A batch takes no more records once it has this size.
constexpr std::size_t kBatchBytes = 256 << 10;
constexpr std::size_t kRowsWithExemplarsMax = std::size_t{1} << 20;

struct Batch final : contract::Records {
    std::vector<contract::Record> records;
    /// These own what the records point to.
    PackBytes verbatim;
    std::deque<std::vector<contract::Header>> headers;
    std::string rows;

    void publish() { records_ = records; }
};

/// Returns the verbatim records first. A row with exemplars is among them, and its sample is also
/// in the block, so the block's copy is skipped.
class Unpacker final : public contract::Cursor {
  public:
    Unpacker(PackBytes bytes, Wanted wanted)
        : bytes_(std::move(bytes)), wanted_(std::move(wanted)) {}

    Result<void> open() {
        reader_.limit_pages(kPageBytesMax);
        DLOG_TRY_ASSIGN(const Pack pack, parse_pack(*bytes_));
        if (!pack.verbatim.empty()) {
            codec::Decompressor decompressor;
            const auto plain = codec::decompress_all(decompressor, codec::Compression::kZstd,
                                                     pack.verbatim, kVerbatimBytesMax, *verbatim_);
            if (!plain) return std::unexpected(corrupt_pack());
            unread_ = tsblock::FieldReader(*plain);
        }
        if (wanted_.part != Part::kAll && wanted_.part != Part::kDeltas) return {};
        auto pages = tsblock::find_pages(pack.block, tsblock::PageType::kSeries, wanted_.times);
        if (!pages) return std::unexpected(corrupt_pack());
        pages_ = *std::move(pages);
        return {};
    }

    Result<contract::RecordsPtr> next() override {
        const auto batch = std::make_shared<Batch>();
        DLOG_TRY(check_cancelled());
        DLOG_TRY(add_verbatim(*batch));
        if (batch->records.empty()) DLOG_TRY(add_samples(*batch));
        batch->publish();
        return batch->records.empty() ? nullptr : batch;
    }

  private:
    Result<void> check_cancelled() const {
        if (!wanted_.is_cancelled || !wanted_.is_cancelled()) return {};
        return contract::fail(sqlstate::kQueryCanceled, "canceling statement due to user request");
    }

    Result<void> add_verbatim(Batch& batch) {
        batch.verbatim = verbatim_;
        std::vector<contract::Header> headers;
        for (std::size_t bytes = 0; bytes < kBatchBytes && !unread_.empty();) {
            contract::Record record;
            const std::size_t sample_bytes = take_verbatim(unread_, record, headers);
            if (unread_.has_failed() || returned_.size() > kRowsWithExemplarsMax)
                return std::unexpected(corrupt_pack());
            if (sample_bytes > 0 && wanted_.part == Part::kAll)
                ++returned_[record.value.substr(0, sample_bytes)];
            else if (sample_bytes > 0 && wanted_.part != Part::kExemplars)
                continue;
            record.headers = {};
            if (!headers.empty()) record.headers = batch.headers.emplace_back(headers);
            batch.records.push_back(record);
            bytes += sizeof record + headers.size() * sizeof(contract::Header);
        }
        return {};
    }

    Result<void> add_samples(Batch& batch) {
        std::vector<std::size_t> ends;
        while (batch.rows.size() < kBatchBytes) {
            if (chunk_ == nullptr || next_sample_ == chunk_->times_ms.size()) {
                DLOG_TRY(next_chunk());
                if (chunk_ == nullptr) break;
            }
            const std::size_t i = next_sample_++;
            const std::int64_t ms = chunk_->times_ms[i];
            if (ms < 0 || ms >= kTimeEndMs) return std::unexpected(corrupt_pack());
            if (!wanted_.times.contains(ms) || !append_row(batch.rows, i)) continue;
            batch.records.emplace_back().timestamp_ms = ms;
            ends.push_back(batch.rows.size());
        }
        for (std::size_t i = 0, begin = 0; i < ends.size(); begin = ends[i++])
            batch.records[i].value = std::string_view(batch.rows).substr(begin, ends[i] - begin);
        return {};
    }

    /// Returns false if the row was already returned with its exemplars.
    bool append_row(std::string& rows, std::size_t i) {
        const std::size_t begin = rows.size();
        const tsblock::Kind kind = chunk_->kind;
        begin_row(rows, chunk_->times_ms[i]);
        append_sample(rows += series_, kind,
                      {.value = has_floats(kind) ? chunk_->floats[i] : 0,
                       .histogram = has_histograms(kind) ? chunk_->histograms[i] : nullptr,
                       .delta_id = has_delta_ids(kind) ? chunk_->delta_ids[i] : 0});
        const auto found = returned_.empty() ? returned_.end()
                                             : returned_.find(std::string_view(rows).substr(begin));
        if (found == returned_.end()) {
            rows += '}';
            return true;
        }
        if (--found->second == 0) returned_.erase(found);
        rows.resize(begin);
        return false;
    }

    /// Sets `chunk_` to the next wanted chunk, or to null.
    Result<void> next_chunk() {
        chunk_ = nullptr;
        next_sample_ = 0;
        while (!entries_.empty() || next_page_ < pages_.size()) {
            DLOG_TRY(check_cancelled());
            if (entries_.empty()) {
                DLOG_TRY(open_page(pages_[next_page_++]));
                continue;
            }
            const tsblock::Entry& entry = entries_.front();
            entries_ = entries_.subspan(1);
            if (!entry.times.overlaps(wanted_.times) ||
                (wanted_.names && !wanted_.names->contains(entry.name)))
                continue;
            const tsblock::Columns* const chunk = reader_.read(entry);
            std::optional<std::string> series = series_members(entry.key);
            if (chunk == nullptr || !series) return std::unexpected(corrupt_pack());
            if (wanted_.part == Part::kDeltas && !has_delta_ids(chunk->kind)) continue;
            series_ = *std::move(series);
            chunk_ = chunk;
            break;
        }
        return {};
    }

    Result<void> open_page(const tsblock::Page& page) {
        const auto may_have = [&](const std::string& name) { return page.may_have(name); };
        if (wanted_.names && std::ranges::none_of(*wanted_.names, may_have)) return {};
        const auto entries = reader_.open(page);
        if (!entries) return std::unexpected(corrupt_pack());
        entries_ = *entries;
        return {};
    }

    const PackBytes bytes_;
    const Wanted wanted_;
    const std::shared_ptr<Bytes> verbatim_ = std::make_shared<Bytes>();
    tsblock::FieldReader unread_{{}};
    /// Counts the rows that were returned with exemplars, by their text before the exemplars.
    std::unordered_map<std::string_view, std::size_t> returned_;
    std::vector<tsblock::Page> pages_;
    std::size_t next_page_ = 0;
    tsblock::PageReader reader_;
    std::span<const tsblock::Entry> entries_;
    const tsblock::Columns* chunk_ = nullptr;
    std::size_t next_sample_ = 0;
    std::string series_;
};

}  // namespace

Result<std::unique_ptr<contract::Cursor>> unpack(PackBytes bytes, Wanted wanted) {
    auto unpacker = std::make_unique<Unpacker>(std::move(bytes), std::move(wanted));
    DLOG_TRY(unpacker->open());
    return unpacker;
}

}  // namespace dlog::packs
