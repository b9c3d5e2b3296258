/// A CEL expression over one record, for topic rules, triggers and compaction
/// (docs/guides/models/rules.md).
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cel/program.h"
#include "record/reader.h"
#include "schema/columns.h"

namespace dlog::rules {

class RowType;

/// The variables are `key` (a string, bytes if it is not UTF-8, or null), `value` (the JSON value,
/// or null for a tombstone), `raw` (the value's bytes), `headers` (a map), `timestamp` and
/// `partition`. It is immutable and cheap to copy, and any thread may evaluate it.
///
/// For a record in the registry's wire format, pass a copy whose key and value are the decoded
/// ones. A result depends only on the record, the partition and the columns.
class RecordRule {
  public:
    /// With the topic's `columns`, `value.x` is the value that SQL reads from that member: "5" in
    /// a BIGINT column is the int 5. The error message has no final period.
    [[nodiscard]] static std::expected<RecordRule, std::string> compile(
        std::string_view text, const std::vector<schema::Column>& columns = {});
    /// Like `compile`, but also rejects an expression that is never a bool.
    [[nodiscard]] static std::expected<RecordRule, std::string> compile_condition(
        std::string_view text, const std::vector<schema::Column>& columns = {});

    /// The step budget for a record: a constant, plus a multiple of its size.
    [[nodiscard]] static std::uint64_t steps_max(const record::Record& record);

    /// Evaluates a condition within `steps_max(record)`, and adds the steps taken to `steps`. One
    /// step is about 10 ns, so a loop over records on a core must yield by this count.
    [[nodiscard]] std::expected<bool, std::string> test(const record::Record& record,
                                                        std::int32_t partition,
                                                        std::uint64_t& steps) const;
    /// The result may be an error. It can refer to the rule, the record and `evaluation`.
    [[nodiscard]] cel::Value evaluate(const record::Record& record, std::int32_t partition,
                                      cel::Evaluation& evaluation) const;

    [[nodiscard]] const std::string& text() const { return program_.text(); }
    /// Whether it reads `value` or `raw`, which an encrypted topic stores as ciphertext.
    [[nodiscard]] bool uses_value() const;

  private:
    cel::Program program_;
    std::shared_ptr<const RowType> row_type_;
};

}  // namespace dlog::rules
