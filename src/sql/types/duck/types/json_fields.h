/// Extracts declared columns from records whose value is a JSON object.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "contract/topic.h"
#include "duck/duckdb.h"
#include "duck/types/json_document.h"

namespace dlog::duck {

/// Truncates a string to at most 100 bytes, for use in messages.
std::string shortened(std::string text);

/// Whether the value has a member, at any depth, that a STRUCT in `type` does not declare.
bool has_undeclared_members(duckdb_yyjson::yyjson_val* value, const duckdb::LogicalType& type);

/// Not thread-safe.
class JsonFields {
  public:
    /// kPartial: the value has nested members that its STRUCT does not declare.
    enum class Fit : std::uint8_t { kComplete, kPartial, kMisfit };
    /// Specifies when a target's member is also copied to `rest`. Each level includes the earlier
    /// ones.
    enum class InRest : std::uint8_t { kIfPartial, kIfMisfit, kAlways };

    struct Target {
        std::string name;
        duckdb::LogicalType type;
        duckdb::Vector* vector = nullptr;
        InRest in_rest = InRest::kIfPartial;
        bool is_padded = false;  ///< A `char(n)` is read without its trailing spaces.
        /// The name in SQL, for `report_misspellings`.
        std::string column = {};
    };

    explicit JsonFields(duckdb::ClientContext& context) : context_(context) {}

    duckdb::ClientContext& context() const { return context_; }

    /// Makes it an error if a target's member is absent, but a member that the topic does not know
    /// differs only in case from that member, or from the target's `column`.
    void report_misspellings(contract::TopicPtr topic) { topic_ = std::move(topic); }

    /// Fills one row of every target. A member that is absent or invalid for its type becomes NULL.
    /// If given, `error` describes the first invalid member, and `rest` receives a JSON object with
    /// the members that have no target, or an empty string if there are none. Returns false if
    /// there is an error.
    bool read(std::string_view json, std::vector<Target>& targets, std::size_t row,
              std::string* error, std::string* rest = nullptr);
    /// Fills one row of one target from the JSON of its member.
    void read_member(std::string_view json, const Target& target, std::size_t row);

  private:
    /// Sets `error` if the value is present, not null, and invalid for the target's type.
    Fit fill(const Target& target, duckdb_yyjson::yyjson_val* value, std::size_t row,
             std::string* error);

    /// Returns an empty view if there is none.
    std::string_view find_misspelling(duckdb_yyjson::yyjson_val* object,
                                      const Target& target) const;

    duckdb::ClientContext& context_;
    contract::TopicPtr topic_;
    JsonReader reader_;
    std::vector<std::string_view> taken_;  ///< the members to exclude from `rest`
};

}  // namespace dlog::duck
