/// Reads declared columns out of records whose value is a JSON object.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "types/json_document.h"

namespace dlog::duck {

/// At most the first 100 bytes of a text, for messages.
std::string shortened(std::string text);

/// Changes when the same record gives another value in a column of this type. Stored rows include
/// it in their version, so that an upgrade rebuilds only the affected ones.
std::string decoding_revision(std::string_view type);

/// Whether the value has a member, at any depth, that a STRUCT in `type` does not declare.
bool has_undeclared_members(duckdb_yyjson::yyjson_val* value, const duckdb::LogicalType& type);

/// For one thread.
class JsonFields {
  public:
    /// kPartial: the value has nested members that its STRUCT does not declare.
    enum class Fit : std::uint8_t { kComplete, kPartial, kMisfit };
    /// When `rest` has a target's member too. Each includes the ones before it.
    enum class InRest : std::uint8_t { kIfPartial, kIfMisfit, kAlways };

    struct Target {
        std::string name;
        duckdb::LogicalType type;
        duckdb::Vector* vector = nullptr;
        InRest in_rest = InRest::kIfPartial;
        bool is_padded = false;  ///< A `char(n)` is read without its trailing spaces.
    };

    explicit JsonFields(duckdb::ClientContext& context) : context_(context) {}

    /// Fills one row of every target. A member that is absent or does not fit its type becomes
    /// NULL; `error`, if given, says why for the first that does not fit. `rest`, if given, becomes
    /// an object of the members that are no target's; empty if there are none.
    void read(std::string_view json, std::vector<Target>& targets, std::size_t row,
              std::string* error, std::string* rest = nullptr);

  private:
    /// Sets the error if the value neither fits nor is absent or null.
    Fit fill(const Target& target, duckdb_yyjson::yyjson_val* value, std::size_t row,
             std::string* error);

    duckdb::ClientContext& context_;
    JsonReader reader_;
    std::vector<std::string_view> taken_;  ///< the members that stay out of `rest`
};

}  // namespace dlog::duck
