/// A fake log table for tests. It returns all its rows for every statement that selects lines.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "wire/api/api.h"

namespace dlog::logql::testing {

class Table final : public api::Source {
  public:
    struct Row {
        std::int64_t time_s = 0;
        /// The columns from `service` on, as `lines.cc` selects them.
        std::array<std::string, 11> texts = {};
    };

    contract::Result<void> query(std::string_view sql, const api::TakeRows& take) override {
        statements.emplace_back(sql);
        for (const Row& row : rows) {
            const std::int64_t time_us = row.time_s * 1'000'000;
            const std::int32_t zero = 0;
            const std::int64_t offset = &row - rows.data();
            const std::vector<std::string_view> texts(row.texts.begin(), row.texts.end());
            contract::Chunk chunk{
                .row_count = 1,
                .columns = {
                    {.data = &time_us}, {.data = &zero}, {.data = &zero}, {.data = &offset}}};
            for (const std::string_view& text : texts) chunk.columns.push_back({.data = &text});
            DLOG_TRY(take(chunk));
        }
        return {};
    }
    bool is_cancelled() const override { return has_lost_client; }

    std::vector<Row> rows;
    std::vector<std::string> statements;
    bool has_lost_client = false;
};

}  // namespace dlog::logql::testing
