/// Decodes the records of a produced batch once, for `schema.validation` and for rules.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "node/metadata_snapshot.h"
#include "record/reader.h"
#include "serde/decoding/record_decoder.h"

namespace dlog::subjects {

/// The schemas with which a produced batch is checked.
struct BatchSchemas {
    decoding::TopicSchemasPtr schemas = nullptr;
    /// They were looked up after the batch arrived, so an unknown id is the producer's error.
    bool are_current = false;
    /// False if the cluster has no registry, or the topic can have no subject.
    bool are_possible = false;
};

/// Whether the leader validates a batch. The SQL engine validates its own writes, except against
/// the subjects of a stream.
[[nodiscard]] bool is_validated(const node::TopicView& topic, bool is_from_sql);
/// Whether the topic has a rule or a constraint that the leader checks for this writer.
[[nodiscard]] bool has_rules(const node::TopicView& topic, bool is_from_sql);
/// False if a produced batch is checked without the registry.
[[nodiscard]] bool checks_schemas(const node::TopicView& topic, bool is_from_sql);

/// Any thread may use it. `topic` must outlive it.
class BatchDecoder {
  public:
    /// `work_bytes_max` limits `work_bytes`. Below `decoding::kBatchWorkBytesMax` it is the budget
    /// of an event loop, which also excludes any one record that may take long.
    BatchDecoder(const node::TopicView& topic, BatchSchemas schemas, std::size_t work_bytes_max,
                 bool is_from_sql);

    struct Checked {
        /// Valid until the next call.
        record::Record decoded;
        /// The reason to reject the record.
        std::optional<std::string> error = {};
        /// The value came with a schema: one of the registry, or an embedded one.
        bool has_schema = false;
    };
    [[nodiscard]] Checked check(const record::Record& stored);

    // If one of these is true, the results are void, and the batch must be checked again.
    [[nodiscard]] bool needs_current_schemas() const { return needs_current_schemas_; }
    [[nodiscard]] bool is_over_budget() const {
        return needs_pool_ || work_bytes() > work_bytes_max_;
    }

    [[nodiscard]] std::size_t work_bytes() const { return decoder_.work_bytes(); }

  private:
    [[nodiscard]] bool is_on_loop() const { return work_bytes_max_ < decoding::kBatchWorkBytesMax; }
    [[nodiscard]] std::optional<std::string> find_error(
        const record::Record& stored, const decoding::DecodedRecord& decoded) const;

    const node::TopicView& topic_;
    const BatchSchemas schemas_;
    const std::size_t work_bytes_max_;
    const bool is_validated_;
    decoding::RecordDecoder decoder_;
    bool needs_current_schemas_ = false;
    bool needs_pool_ = false;
};

}  // namespace dlog::subjects
