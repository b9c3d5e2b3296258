/// The variables of an expression over a record. Internal to this module.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "cel/program.h"
#include "cel/rules/row_type.h"
#include "record/reader.h"

namespace dlog::rules {

/// Several programs may share it within one evaluation. The value is then parsed only once.
class RecordVariables final : public cel::Variables {
  public:
    enum Index : std::uint8_t { kKey, kValue, kRaw, kHeaders, kTimestamp, kPartition };
    static constexpr std::array<std::string_view, 6> kNames = {"key",     "value",     "raw",
                                                               "headers", "timestamp", "partition"};

    /// `row_type` is null for a topic without columns.
    RecordVariables(const record::Record& record, std::int32_t partition, const RowType* row_type)
        : record_(record), partition_(partition), row_type_(row_type) {}

    [[nodiscard]] cel::Value get(std::size_t index, cel::Evaluation& evaluation) const override;

  private:
    const record::Record& record_;
    std::int32_t partition_;
    const RowType* row_type_;
    mutable std::optional<cel::Value> value_;
};

}  // namespace dlog::rules
