/// The templates in labels and annotations: the part of Go's text/template that rule files use.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "alerting/labels.h"
#include "alerting/template_value.h"

namespace dlog::alerting {

struct TemplateTree;

/// Immutable, and cheap to copy. It knows `$labels`, `$value`, `$externalLabels` and
/// `$externalURL`, variables of its own, pipes, `if`, `with` and `range`.
class Template {
  public:
    /// Refuses unknown functions, variables and actions, so that they do not show first in an
    /// alert.
    [[nodiscard]] static Result<Template> parse(std::string_view text);
    /// A text in which braces mean nothing.
    [[nodiscard]] static Template constant(std::string_view text);

    /// Takes a bounded number of steps. If it fails, the text says why, as in Prometheus: an alert
    /// with a broken annotation is better than none.
    [[nodiscard]] std::string expand(const TemplateData& data) const;

    [[nodiscard]] const std::string& source() const { return source_; }
    [[nodiscard]] bool is_constant() const { return tree_ == nullptr; }

  private:
    std::string source_;
    std::shared_ptr<const TemplateTree> tree_;
};

}  // namespace dlog::alerting
