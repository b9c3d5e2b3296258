/// Selects the fetched records that satisfy a pipeline's rule, in slices of bounded size and cost.
#pragma once

#include <deque>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "cel/rules/record_rule.h"
#include "client/consumer/record_cursor.h"
#include "pipelines/plan.h"
#include "record/reader.h"
#include "serde/decoding/record_decoder.h"

namespace dlog::pipelines {

/// The outcome for consecutive offsets of one partition.
struct Slice {
    /// The selected records. Those for a webhook are decoded, and all others are as stored.
    std::vector<record::Record> records;
    /// The records on which the rule has failed, and the error of the first.
    std::vector<Offset> failed;
    std::string first_error;
    Offset next_offset = kNoOffset;
    bool is_last = false;
    /// The next record has an unknown schema id. Set current schemas before continuing.
    bool needs_schemas = false;
    std::deque<std::string> bytes;  ///< owns the bytes of `records`
};

/// It accesses nothing that a core owns, so any one thread at a time may call it.
class Selector {
  public:
    [[nodiscard]] static std::expected<Selector, std::string> of(const Plan& plan);

    /// `fetched` must stay valid until its last slice is returned.
    void start(const client::Fetched& fetched);
    [[nodiscard]] bool decodes() const { return decoder_.has_value(); }
    /// With `are_current`, the schemas are at least as recent as the fetch.
    void set_schemas(decoding::TopicSchemasPtr schemas, bool are_current);
    [[nodiscard]] client::Result<Slice> next();

  private:
    Selector(std::optional<rules::RecordRule> rule, const Plan& plan);
    /// Returns false if the record needs more recent schemas.
    bool add(const record::Record& stored, Slice& slice, std::uint64_t& steps);

    std::optional<rules::RecordRule> rule_;
    bool keeps_decoded_;
    bool has_columns_;
    decoding::DecoderOptions options_;
    decoding::TopicSchemasPtr schemas_;
    std::optional<decoding::RecordDecoder> decoder_;
    bool are_schemas_current_ = false;
    const client::Fetched* fetched_ = nullptr;
    std::optional<client::RecordCursor> cursor_;
    /// Read from the cursor, but not in a slice yet.
    const record::Record* pending_ = nullptr;
};

}  // namespace dlog::pipelines
