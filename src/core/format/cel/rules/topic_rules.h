/// What a partition's leader requires of each record besides its types: the topic's `rule`, and
/// with `schema.validation` its constraints (docs/guides/models/rules.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cel/program.h"
#include "cel/rules/row_type.h"
#include "record/reader.h"
#include "schema/columns.h"
#include "schema/constraints.h"

namespace dlog::rules {

/// Starts the message for a rule or a CHECK that does not hold.
inline constexpr std::string_view kViolationText = "the record violates ";

/// The state of checking one batch.
struct BatchCheck {
    std::int32_t partition = 0;
    /// Whether a null value deletes its key. Otherwise SQL reads it as a row of NULLs.
    bool is_compacted = false;
    /// Whether a null value with a row id (base/row_id.h) deletes that row.
    bool uses_row_ids = false;
    /// Whether the batch is an SQL commit, whose constraints the engine has checked.
    bool is_from_sql = false;
    /// The budget for the rest of the batch.
    std::uint64_t steps_left = 0;
    /// Set once `steps_left` was too small for a record. The batch is then not fully checked.
    bool is_unfinished = false;
    /// The columns from the schema registry. They apply unless the topic declares its own.
    std::optional<RowType> registry_columns = {};

    /// Takes steps from the budget, or returns false and sets `is_unfinished`.
    bool charge(std::uint64_t steps) {
        is_unfinished |= steps > steps_left;
        steps_left -= is_unfinished ? steps_left : steps;
        return !is_unfinished;
    }
};

/// Immutable, so any thread may use it.
class TopicRules {
  public:
    /// `rule` may be empty. `is_validated` enables NOT NULL and `constraints`.
    TopicRules(std::string_view rule, const std::vector<schema::Column>& columns, bool is_validated,
               const std::vector<schema::Constraint>& constraints);

    [[nodiscard]] bool is_empty() const;
    [[nodiscard]] bool has_columns() const { return row_type_.has_value(); }
    /// Says which CHECK cannot be translated, if any. All records that it applies to are then
    /// rejected, so a new definition should be rejected with this message. It has no final period.
    [[nodiscard]] const std::string& untranslated() const { return untranslated_; }

    /// `record` has the decoded key and value. Returns why it must be rejected.
    [[nodiscard]] std::optional<std::string> find_violation(const record::Record& record,
                                                            BatchCheck& batch) const;

  private:
    struct Condition {
        std::string description;
        cel::Program program;
    };

    void add_constraint(const schema::Constraint& constraint);
    void add_check(const schema::Constraint& check);
    [[nodiscard]] std::optional<std::string> evaluate(const record::Record& record,
                                                      const BatchCheck& batch,
                                                      cel::Evaluation& evaluation) const;

    std::optional<RowType> row_type_;
    std::optional<Condition> rule_;
    std::vector<Condition> checks_;
    std::string untranslated_;
    /// Why all values are rejected, if the stored rule does not compile.
    std::string invalid_rule_;
    /// Why a writer other than SQL may write no value, no tombstone, or no row of NULLs.
    std::string no_values_;
    std::string no_tombstones_;
    std::string no_nulls_;
};

/// Returns a name in `rule` that would no longer read its column, if the columns changed like this.
[[nodiscard]] std::optional<std::string> find_lost_column(std::string_view rule,
                                                          const std::vector<schema::Column>& before,
                                                          const std::vector<schema::Column>& after);

}  // namespace dlog::rules
