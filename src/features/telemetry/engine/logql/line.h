/// A log line and its labels, as processed by the stages of a LogQL pipeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "telemetry/promql/template/template.h"

namespace dlog::logql {

/// Label values are never empty.
using gotemplate::label_of;
using gotemplate::Labels;
using Names = std::set<std::string, std::less<>>;

inline constexpr std::string_view kErrorLabel = "__error__";
inline constexpr std::string_view kErrorDetailsLabel = "__error_details__";

[[nodiscard]] std::string labels_json(const Labels& labels);
[[nodiscard]] std::size_t bytes_of(const Labels& labels);

/// Converts a key to a valid label name: "http.route" becomes "http_route".
[[nodiscard]] std::string label_name_of(std::string_view key);

class Line {
  public:
    /// Excess labels and labels with longer names are dropped. Longer strings are truncated.
    static constexpr std::size_t kLabelsMax = 1'000;
    static constexpr std::size_t kNameBytesMax = 1'024;
    static constexpr std::size_t kTextBytesMax = 256 << 10;
    /// Limits the output of all templates for one line, and so the work that a query can cause.
    static constexpr std::size_t kExpandedBytesMax = 4 << 20;

    /// Keeps only the `wanted` labels, or all if it is null. The arguments must outlive the line.
    Line(std::int64_t time_ns, std::string_view text, const Labels& stream, const Names* wanted);
    Line(const Line&) = delete;
    Line& operator=(const Line&) = delete;

    [[nodiscard]] std::int64_t time_ns() const { return time_ns_; }
    [[nodiscard]] std::string_view text() const { return text_; }
    void set_text(std::string text);
    [[nodiscard]] std::string expand(const gotemplate::Template& format);
    /// The total size of the results of `expand`.
    [[nodiscard]] std::size_t expanded_bytes() const { return expanded_bytes_; }

    [[nodiscard]] Labels& labels() { return labels_; }
    [[nodiscard]] std::string_view label(std::string_view name) const {
        return label_of(labels_, name);
    }
    /// An empty value removes the label.
    void set(std::string_view name, std::string_view value);
    /// Like `set`, but appends "_extracted" to a name that is already a stream label.
    void extract(std::string_view name, std::string_view value);
    /// Records a stage's error in the error labels. Only the first error is kept.
    void fail(std::string_view error, std::string_view details);

  private:
    const std::int64_t time_ns_;
    std::string_view text_;
    std::string formatted_;  ///< holds `text_` after `set_text`
    const Labels& stream_;
    const Names* const wanted_;
    Labels labels_;
    std::size_t expanded_bytes_ = 0;
};

}  // namespace dlog::logql
