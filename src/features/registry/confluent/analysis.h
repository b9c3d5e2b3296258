/// The work that only `dlog-schemas` can do: compiling a schema, and comparing two. The node treats
/// that program's responses as untrusted.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "registry/confluent/schema.h"
#include "registry/confluent/state.h"

namespace dlog::confluent {

/// A schema with all that it refers to, directly or not.
struct Source {
    SchemaPtr schema;
    std::vector<std::pair<Reference, SchemaPtr>> references = {};
};

/// Fails if a reference does not exist, or if they are too many or too large.
[[nodiscard]] Result<Source> resolve_references(const State& state, SchemaPtr schema);

/// Compiles `source`. With a `writer`, checks instead that `source` can read the writer's data.
struct Query {
    Source source;
    std::optional<Source> writer = {};

    /// Queries with the same key have the same result.
    [[nodiscard]] std::string key() const;
};

struct Analysis {
    /// Why the schema is invalid, or why the two are incompatible.
    std::vector<std::string> problems = {};
    // The members of `idl::Compiled`. Empty for a comparison.
    std::string canonical = {};
    std::string normalized = {};
    std::string compiled = {};
    std::string serialized = {};

    [[nodiscard]] std::size_t size_bytes() const;
};
using AnalysisPtr = std::shared_ptr<const Analysis>;

/// Lets pure code wait for analyses. The code fails with `Code::kPending` at a missing one. Its
/// caller then adds the result of `missing`, and runs the code again.
class Analyses {
  public:
    [[nodiscard]] Result<const Analysis*> find(Query query);
    /// Returns the queries that `find` has not found since the last call.
    [[nodiscard]] std::vector<Query> take_missing() { return std::exchange(missing_, {}); }
    void add(const Query& query, AnalysisPtr analysis);

  private:
    std::map<std::string, AnalysisPtr> known_;
    std::vector<Query> missing_;
};

/// A `Source` as `dlog-schemas` receives it. It refers to the message.
struct SourceText {
    serde::SchemaType type = serde::SchemaType::kAvro;
    std::string_view text;
    std::vector<std::pair<std::string_view, std::string_view>> references = {};  ///< Name and text.
};

// The decoders return nothing for a malformed message.
[[nodiscard]] std::string encode_query(const Query& query);
/// Returns the source, followed by the writer if there is one.
[[nodiscard]] std::optional<std::vector<SourceText>> decode_query(std::string_view message);
[[nodiscard]] std::string encode_analysis(const Analysis& analysis);
[[nodiscard]] std::optional<Analysis> decode_analysis(std::string_view message);

}  // namespace dlog::confluent
