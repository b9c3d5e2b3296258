/// The subset of Go's text/template that Prometheus rule files and LogQL queries use.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "telemetry/promql/template/value.h"

namespace dlog::gotemplate {

struct TemplateTree;

enum class Dialect : std::uint8_t {
    /// `$labels`, `$value`, `$externalLabels`, `$externalURL`, variables, functions, pipelines,
    /// `if`, `with` and `range`.
    kPrometheus,
    /// `.label`, `__line__`, strings and `if`. The caller limits the source to 1,000 actions.
    kLoki,
};

/// Immutable, and cheap to copy.
class Template {
  public:
    /// Rejects unknown functions, variables and actions at parse time, not when an alert fires.
    [[nodiscard]] static Result<Template> parse(std::string_view text,
                                                Dialect dialect = Dialect::kPrometheus);
    /// Returns a template that outputs `text` literally, including any braces.
    [[nodiscard]] static Template constant(std::string_view text);

    /// Runs in a bounded number of steps. On failure it returns the error message, as Prometheus
    /// does: an alert with a broken annotation is better than no alert.
    [[nodiscard]] std::string expand(const TemplateData& data) const;
    /// Expands a template of the Loki dialect, and truncates the result to `bytes_max`.
    [[nodiscard]] std::string expand_line(const Labels& labels, std::string_view line,
                                          std::size_t bytes_max) const;
    /// The labels that `expand_line` may read.
    [[nodiscard]] std::span<const std::string> label_names() const;

    [[nodiscard]] const std::string& source() const { return source_; }
    [[nodiscard]] bool is_constant() const { return tree_ == nullptr; }

  private:
    std::string source_;
    std::shared_ptr<const TemplateTree> tree_;
};

}  // namespace dlog::gotemplate
