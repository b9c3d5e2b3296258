#include "contract/held_records.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "base/assert.h"

namespace dlog::contract {
namespace {

std::size_t bytes_of(const NewRecord& record) {
    std::size_t bytes = sizeof(record);
    if (record.key) bytes += record.key->size();
    if (record.value) bytes += record.value->size();
    for (const auto& header : record.headers)
        bytes += sizeof(header) + header.first.size() + (header.second ? header.second->size() : 0);
    return bytes;
}

/// Record views, together with the batches that own their memory.
class ShownRecords : public Records {
  public:
    void add(const std::shared_ptr<BufferedRecords::Batch>& batch, const NewRecord& record,
             std::int64_t offset) {
        if (batches_.empty() || batches_.back() != batch) batches_.push_back(batch);
        Record& view = views_.emplace_back();
        view.offset = offset;
        view.timestamp_ms = record.timestamp_ms.value_or(batch->time_ms);
        if (record.key) view.key = *record.key;
        if (record.value) view.value = *record.value;
        records_ = views_;
        if (record.headers.empty()) return;
        std::vector<Header>& headers = headers_.emplace_back();
        for (const auto& [name, value] : record.headers)
            headers.push_back(
                {name, value ? std::optional<std::string_view>(*value) : std::nullopt});
        view.headers = headers;
    }

  private:
    std::vector<std::shared_ptr<const BufferedRecords::Batch>> batches_;
    std::deque<std::vector<Header>> headers_;
    std::vector<Record> views_;
};

}  // namespace

void BufferedRecords::add(Batch batch) {
    DLOG_ASSERT(batches_.empty() || batches_.back()->number < batch.number, batch.number);
    batch.bytes = sizeof(batch);
    for (const NewRecord& record : batch.records) batch.bytes += bytes_of(record);
    batches_.push_back(std::make_shared<Batch>(std::move(batch)));
    bytes_ += batches_.back()->bytes;
}

void BufferedRecords::roll_back_to(Step step) {
    for (; !batches_.empty() && batches_.back()->step >= step; batches_.pop_back())
        bytes_ -= batches_.back()->bytes;
    shown_ = std::min(shown_, batches_.size());
}

std::vector<BufferedRecords::Batch> BufferedRecords::take() {
    std::vector<Batch> taken;
    for (const auto& batch : batches_) {
        if (batch.use_count() == 1)
            taken.push_back(std::move(*batch));
        else
            taken.push_back(*batch);
    }
    *this = {};
    return taken;
}

std::vector<NewRecord> BufferedRecords::copy(std::uint64_t first) const {
    std::vector<NewRecord> records;
    for (const auto& batch : batches_) {
        if (batch->number < first) continue;
        for (NewRecord record : batch->records) {
            if (!record.timestamp_ms) record.timestamp_ms = batch->time_ms;
            records.push_back(std::move(record));
        }
    }
    return records;
}

RecordsPtr BufferedRecords::read(std::uint64_t first, std::int32_t partition, std::int64_t base,
                                 const OffsetRange& wanted) const {
    auto shown = std::make_shared<ShownRecords>();
    std::int64_t offset = base;
    for (std::size_t i = 0; i < shown_ && offset < wanted.end; ++i) {
        if (batches_[i]->number < first) continue;
        for (const NewRecord& record : batches_[i]->records) {
            if (record.partition.value_or(0) != partition) continue;
            if (wanted.first <= offset && offset < wanted.end)
                shown->add(batches_[i], record, offset);
            ++offset;
        }
    }
    return shown->all().empty() ? nullptr : shown;
}

std::vector<std::int64_t> BufferedRecords::count(std::uint64_t first,
                                                 std::size_t partition_count) const {
    std::vector<std::int64_t> counts(partition_count);
    for (std::size_t i = 0; i < shown_; ++i) {
        if (batches_[i]->number < first) continue;
        for (const NewRecord& record : batches_[i]->records)
            if (const auto partition = static_cast<std::size_t>(record.partition.value_or(0));
                partition < partition_count)
                ++counts[partition];
    }
    return counts;
}

}  // namespace dlog::contract
