/// The implementation of Records.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "dlog/consumer.h"
#include "sdk/shared.h"

namespace dlog::sdk {

/// The records of one poll, and all the memory that they point into.
class RecordsCore final : public Shared {
  public:
    std::vector<Record> records;
    std::vector<Buffer> frames;
    std::vector<std::vector<std::uint8_t>> decompressed;
    std::vector<std::shared_ptr<const std::string>> topics;
    /// Owns the memory if the records were collected from several polls.
    std::set<std::shared_ptr<const Records>> polls;
};

}  // namespace dlog::sdk
