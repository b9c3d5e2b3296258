#include "tables/record_lookup.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/result.h"

namespace dlog::duck {
namespace {

/// Deep copies of selected records. They do not pin their record batches, because one chunk could
/// otherwise pin thousands.
class CopiedRecords : public contract::Records {
  public:
    explicit CopiedRecords(std::vector<contract::Record> records) : list_(std::move(records)) {
        std::size_t header_count = 0;
        std::size_t size = 0;
        for (const contract::Record& record : list_) {
            header_count += record.headers.size();
            size += record.key.size() + record.value.size();
            for (const contract::Header& header : record.headers)
                size += header.name.size() + header.value.value_or("").size();
        }
        // Reserve up front, so that the views into both buffers stay valid.
        bytes_.reserve(size);
        headers_.reserve(header_count);
        for (contract::Record& record : list_) {
            keep(record.key);
            keep(record.value);
            for (contract::Header header : record.headers) {
                keep(header.name);
                if (header.value) keep(*header.value);
                headers_.push_back(header);
            }
            record.headers = std::span(headers_).last(record.headers.size());
        }
        records_ = list_;
    }

  private:
    void keep(std::string_view& text) {
        if (text.data() == nullptr) return;
        bytes_ += text;
        text = std::string_view(bytes_).substr(bytes_.size() - text.size());
    }

    std::vector<contract::Record> list_;
    std::vector<contract::Header> headers_;
    std::string bytes_;
};

class FoundCursor : public contract::Cursor {
  public:
    FoundCursor(contract::Log& log, contract::Scan scan, std::vector<std::int64_t> offsets,
                std::int64_t gap_max)
        : log_(log), scan_(std::move(scan)), offsets_(std::move(offsets)), gap_max_(gap_max) {
        DLOG_ASSERT(std::ranges::is_sorted(offsets_));
    }

    contract::Result<contract::RecordsPtr> next() override {
        while (run_ || next_ < offsets_.size()) {
            if (!run_) open_run();
            DLOG_TRY_ASSIGN(contract::RecordsPtr records, run_->next());
            if (!records) {
                run_.reset();
                next_ = run_end_;
                continue;
            }
            std::vector<contract::Record> found;
            for (const contract::Record& record : records->all()) {
                while (next_ < run_end_ && offsets_[next_] < record.offset) ++next_;
                if (next_ < run_end_ && offsets_[next_] == record.offset) found.push_back(record);
            }
            if (found.size() == records->all().size()) return records;
            if (!found.empty()) return std::make_shared<CopiedRecords>(std::move(found));
        }
        return contract::RecordsPtr();
    }

  private:
    /// Opens one cursor for the next run of nearby offsets.
    void open_run() {
        run_end_ = next_ + 1;
        while (run_end_ < offsets_.size() &&
               offsets_[run_end_] - offsets_[run_end_ - 1] <= gap_max_)
            ++run_end_;
        contract::Scan run = scan_;
        run.range = scan_.range.part(offsets_[next_], offsets_[run_end_ - 1] + 1);
        run_ = log_.read(std::move(run));
    }

    contract::Log& log_;
    const contract::Scan scan_;
    const std::vector<std::int64_t> offsets_;
    const std::int64_t gap_max_;
    std::size_t next_ = 0;     ///< the index of the next offset to find
    std::size_t run_end_ = 0;  ///< the index of the first offset that `run_` does not cover
    std::unique_ptr<contract::Cursor> run_;
};

class IdCursor : public contract::Cursor {
  public:
    IdCursor(std::unique_ptr<contract::Cursor> all, std::string id,
             std::atomic<std::int64_t>& skipped_count)
        : all_(std::move(all)), id_(std::move(id)), skipped_count_(skipped_count) {
        DLOG_ASSERT(is_plain_id(id_), id_);
    }

    contract::Result<contract::RecordsPtr> next() override {
        for (;;) {
            DLOG_TRY_ASSIGN(contract::RecordsPtr records, all_->next());
            if (!records) return records;
            std::vector<contract::Record> found;
            for (const contract::Record& record : records->all()) {
                if (may_have_id(record.value)) found.push_back(record);
            }
            if (found.size() == records->all().size()) return records;
            skipped_count_ += std::ssize(records->all()) - std::ssize(found);
            if (!found.empty()) return std::make_shared<CopiedRecords>(std::move(found));
        }
    }

  private:
    [[nodiscard]] bool may_have_id(std::string_view json) const {
        if (json.size() < id_.size()) return false;
        return ::memmem(json.data(), json.size(), id_.data(), id_.size()) != nullptr ||
               json.contains("\\u");
    }

    const std::unique_ptr<contract::Cursor> all_;
    const std::string id_;
    std::atomic<std::int64_t>& skipped_count_;
};

}  // namespace

bool is_plain_id(std::string_view text) {
    constexpr std::size_t kSizeMin = 16;
    // A number can be written in several ways.
    const bool may_be_number = text.find_first_not_of("0123456789e-") == text.npos;
    return text.size() >= kSizeMin && !may_be_number &&
           text.find_first_not_of("0123456789abcdef-") == text.npos;
}

std::unique_ptr<contract::Cursor> keep_with_id(std::unique_ptr<contract::Cursor> all,
                                               std::string id,
                                               std::atomic<std::int64_t>& skipped_count) {
    return std::make_unique<IdCursor>(std::move(all), std::move(id), skipped_count);
}

std::unique_ptr<contract::Cursor> read_found(contract::Log& log, contract::Scan scan,
                                             std::vector<std::int64_t> offsets,
                                             std::int64_t gap_max) {
    return std::make_unique<FoundCursor>(log, std::move(scan), std::move(offsets), gap_max);
}

}  // namespace dlog::duck
