/// Extracts declared columns from records in the schema registry's wire format.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "duck/types/json_fields.h"
#include "serde/decoding/record_decoder.h"

namespace dlog::duck {

/// Gives the same values as `JsonFields` does for the decoded record, but decodes only the targets,
/// and stores most Avro fields without a detour through JSON. Not thread-safe.
class FrameFields {
  public:
    /// `schemas` must have a value subject. Each `read` must get targets with these names and
    /// types.
    FrameFields(const decoding::TopicSchemasPtr& schemas,
                const std::vector<JsonFields::Target>& targets);

    /// Fills one row of every target. The columns of an invalid record are NULL, and the result
    /// is false.
    bool read(std::string_view value, JsonFields& json, std::vector<JsonFields::Target>& targets,
              std::size_t row);

  private:
    struct Source {
        std::size_t cell = 0;
        /// The only kind of cell, besides NULL and JSON, that can be stored without a cast.
        serde::Cell::Kind kind = serde::Cell::Kind::kNull;
    };

    /// Returns false if a cell needs a cast.
    bool store_cells(JsonFields& json, std::vector<JsonFields::Target>& targets, std::size_t row);

    decoding::RecordDecoder decoder_;
    std::vector<Source> sources_;  ///< one for each target
    std::vector<serde::Cell> cells_;
};

}  // namespace dlog::duck
