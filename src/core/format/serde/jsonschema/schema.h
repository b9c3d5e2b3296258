/// JSON Schema, drafts 4 to 2020-12: compilation, validation, compatibility and SQL columns.
///
/// `compile` resolves every reference, and produces a *program*: a flat table of subschemas. The
/// other functions take only programs, so the text of a schema is parsed only by the compiler.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "schema/columns.h"

namespace dlog::jsonschema {

/// A schema that `$ref` may refer to. `name` is a URI, which may be relative to the referrer's.
struct Reference {
    std::string_view name;
    std::string_view text;
};

struct Compiled {
    std::string canonical;   ///< the text without white space, with its members in their order
    std::string normalized;  ///< the same, with members sorted by name
    std::string program;
};

/// A schema without `$schema` is read as draft 7. Nothing is fetched: `references` must contain
/// every other schema that is referred to, directly or not. The error names the invalid keyword by
/// its JSON Pointer, and has no final period.
[[nodiscard]] std::expected<Compiled, std::string> compile(std::string_view text,
                                                           std::span<const Reference> references);

struct Program;

/// A loaded program. Immutable and cheap to copy; any thread may use it.
class Schema {
  public:
    /// Fails if `program` is malformed.
    [[nodiscard]] static std::expected<Schema, std::string> load(std::string_view program);

    /// Returns the reason why `json` is not a valid instance, or nothing if it is valid. The work
    /// is bounded by a multiple of the instance's size; an instance that needs more is invalid.
    /// Adds the steps, of about 10 ns each, to `work`.
    [[nodiscard]] std::optional<std::string> find_error(std::string_view json,
                                                        std::size_t* work = nullptr) const;
    /// Returns the reasons why this schema may reject an instance of `writer`: none if it accepts
    /// them all. The check is conservative: it also reports a change that it cannot prove safe.
    [[nodiscard]] std::vector<std::string> find_incompatibilities(const Schema& writer) const;
    /// Returns a column for each declared property. Empty unless the instances are objects.
    [[nodiscard]] std::vector<schema::Column> columns() const;
    /// An estimate, which includes all that the caches of regular expressions may grow to.
    [[nodiscard]] std::size_t memory_bytes() const;

  private:
    explicit Schema(std::shared_ptr<const Program> program) : program_(std::move(program)) {}

    std::shared_ptr<const Program> program_;
};

}  // namespace dlog::jsonschema
