#include "contract/row_id_cursor.h"

#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/row_id.h"

namespace dlog::contract {

namespace {

class IdentifiedRecords final : public Records {
  public:
    IdentifiedRecords(RecordsPtr stored, std::int32_t partition)
        : stored_(std::move(stored)), list_(stored_->all().begin(), stored_->all().end()) {
        ids_.reserve(list_.size());
        for (Record& record : list_) {
            if (is_row_id(record.key)) continue;
            record.key = ids_.emplace_back(row_id(partition, record.offset));
            if (record.value.data() == nullptr) record.value = "{}";
        }
        records_ = list_;
    }

  private:
    const RecordsPtr stored_;
    std::vector<Record> list_;
    std::vector<std::string> ids_;  ///< It never grows beyond its capacity.
};

class RowIdCursor final : public Cursor {
  public:
    RowIdCursor(std::unique_ptr<Cursor> stored, std::int32_t partition)
        : stored_(std::move(stored)), partition_(partition) {}

    Result<RecordsPtr> next() override {
        DLOG_TRY_ASSIGN(RecordsPtr records, stored_->next());
        if (!records) return records;
        return std::make_shared<const IdentifiedRecords>(std::move(records), partition_);
    }

  private:
    const std::unique_ptr<Cursor> stored_;
    const std::int32_t partition_;
};

}  // namespace

std::unique_ptr<Cursor> with_row_ids(std::unique_ptr<Cursor> stored, const Scan& scan) {
    if (!scan.topic->has_row_ids() || scan.keeps_keys) return stored;
    return std::make_unique<RowIdCursor>(std::move(stored), scan.partition);
}

}  // namespace dlog::contract
