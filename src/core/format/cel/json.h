/// JSON text (RFC 8259) as CEL values. It is read in place and one level at a time: a rule runs for
/// each produced record, where building a document would cost several times the rule.
#pragma once

#include <cstddef>
#include <expected>
#include <span>
#include <string_view>

#include "cel/value.h"

namespace dlog::cel {

inline constexpr int kJsonDepthMax = 128;

struct JsonElement {
    std::string_view name;  ///< Without quotes and escapes. Empty in an array.
    std::string_view text;  ///< Valid JSON, without surrounding whitespace.
};

/// Validates a JSON object or array, as `opener` says, and returns its elements or an error.
[[nodiscard]] std::expected<std::span<const JsonElement>, Value> split_json(std::string_view text,
                                                                            char opener,
                                                                            Evaluation& evaluation);

/// Converts the text of a `JsonElement`. A number is an int or a uint if it is written as one and
/// fits, and a double otherwise.
[[nodiscard]] Value read_json(std::string_view text, Evaluation& evaluation);

class JsonObject final : public Object {
  public:
    explicit JsonObject(std::span<const JsonElement> members) : members_(members) {}

    /// Returns the member's text, which is empty if there is none, or an error if it is repeated.
    [[nodiscard]] std::expected<std::string_view, Value> text_of(std::string_view key,
                                                                 Evaluation& evaluation) const;
    [[nodiscard]] bool find(std::string_view key, Value& found,
                            Evaluation& evaluation) const override;
    [[nodiscard]] Value keys(Evaluation& evaluation) const override;

  private:
    std::span<const JsonElement> members_;
};

}  // namespace dlog::cel
