/// Test helper that extracts the rows from telemetry batches.
#pragma once

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "base/buffer.h"
#include "record/reader.h"

namespace dlog::observe::testing {

inline std::vector<std::string> rows_in(const std::vector<Buffer>& batches) {
    std::vector<std::string> rows;
    record::ReaderScratch scratch;
    for (const Buffer& batch : batches) {
        auto reader = record::BatchReader::open(batch.view(), scratch);
        REQUIRE(reader.has_value());
        record::Record one;
        while (*reader->next(one)) rows.emplace_back(as_text(*one.value));
    }
    return rows;
}

}  // namespace dlog::observe::testing
