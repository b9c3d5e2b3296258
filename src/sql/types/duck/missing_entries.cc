#include "duck/missing_entries.h"

#include <algorithm>
#include <array>

#include <duckdb/main/extension_entries.hpp>
#include <duckdb/main/extension_helper.hpp>

#include "base/sqlstate.h"
#include "builtins/unsupported_functions.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

using duckdb::CatalogType;
using duckdb::StringUtil;

/// Returns the readable topic with the most similar name, or an empty string if none is close.
std::string similar_topic(contract::Log& log, const std::string& name) {
    double best = 0.85;  // minimum similarity; 1 means identical
    std::string similar;
    for (const auto& topic : value_or_raise(log.topics())) {
        if (topic->is_internal || !topic->is_readable) continue;
        const double rating = StringUtil::SimilarityRating(topic->name, name);
        if (rating < best) continue;
        best = rating;
        similar = topic->name;
    }
    return similar;
}

bool reads_files(const std::string& function) {
    constexpr std::array kBegins = {"read_", "parquet_", "sniff_", "glob"};
    return std::ranges::any_of(
        kBegins, [&](const char* begin) { return StringUtil::Lower(function).starts_with(begin); });
}

}  // namespace

void raise_missing(contract::Log& log, const std::string& name, const contract::Error& error,
                   duckdb::optional_idx at) {
    if (value_or_raise(log.may_know(name))) raise(error, at);
    raise({.sqlstate = sqlstate::kInsufficientPrivilege,
           .message = "permission denied for table " + name,
           .detail = "No ACL allows you to read topic " + name + ", if it exists."},
          at);
}

void explain_missing(contract::Log& log, const duckdb::EntryLookupInfo& lookup) {
    const std::string& name = lookup.GetEntryName();
    const auto at = lookup.GetErrorContext().query_location;
    if (lookup.GetCatalogType() == CatalogType::TABLE_ENTRY) {
        const std::string similar = similar_topic(log, name);
        raise_missing(log, name,
                      {.sqlstate = sqlstate::kUndefinedTable,
                       .message = "table " + name + " does not exist",
                       .hint = similar.empty() ? "" : "Did you mean \"" + similar + "\"?"},
                      at);
    }
    const bool is_function = lookup.GetCatalogType() == CatalogType::TABLE_FUNCTION_ENTRY ||
                             lookup.GetCatalogType() == CatalogType::SCALAR_FUNCTION_ENTRY;
    if (!is_function) return;
    const contract::Error error{.sqlstate = sqlstate::kUndefinedFunction,
                                .message = "function " + name + " does not exist"};
    if (reads_files(name))
        raise({.sqlstate = error.sqlstate,
               .message = error.message + ": SQL cannot read server files",
               .hint = "Use COPY ... FROM STDIN to load rows from the client."},
              at);
    if (const auto hint = builtins::hint_for_missing(StringUtil::Lower(name)); !hint.empty())
        raise({.sqlstate = error.sqlstate, .message = error.message, .hint = std::string(hint)},
              at);
    if (!duckdb::ExtensionHelper::FindExtensionInFunctionEntries(name, duckdb::EXTENSION_FUNCTIONS)
             .empty())
        raise(error, at);
}

}  // namespace dlog::duck
