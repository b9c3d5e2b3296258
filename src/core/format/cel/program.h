/// Compiles and evaluates expressions of the Common Expression Language (CEL).
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "cel/value.h"

namespace dlog::cel {

inline constexpr std::size_t kExpressionBytesMax = 4096;
inline constexpr std::size_t kVariablesMax = 16;
inline constexpr std::size_t kPatternsMax = 16;

/// Supplies the variables of one evaluation.
class Variables {
  public:
    /// `index` is a position in the names given to `Program::compile`. It is called at most once
    /// for each variable, and only if the evaluation reaches it.
    [[nodiscard]] virtual Value get(std::size_t index, Evaluation& evaluation) const = 0;

  protected:
    ~Variables() = default;
};

struct Tree;

/// A compiled expression. It is immutable and cheap to copy, and any thread may evaluate it.
class Program {
  public:
    /// The text is untrusted. Unknown variables and functions are rejected here. The error message
    /// gives the position, and has no final period.
    [[nodiscard]] static std::expected<Program, std::string> compile(
        std::string_view text, std::span<const std::string_view> variables,
        std::size_t bytes_max = kExpressionBytesMax);

    /// The result may be an error. It can refer to the program, the variables and `evaluation`.
    [[nodiscard]] Value evaluate(const Variables& variables, Evaluation& evaluation) const;
    /// Evaluates a condition. A result that is not a bool is an error.
    [[nodiscard]] std::expected<bool, std::string> test(const Variables& variables,
                                                        Evaluation& evaluation) const;

    [[nodiscard]] const std::string& text() const;
    /// Whether the expression mentions the variable.
    [[nodiscard]] bool uses(std::size_t variable) const;
    /// False if the result is never a bool, as in `1 + 2`. Use it to reject such a condition early.
    [[nodiscard]] bool may_be_bool() const;
    /// The number of regular expressions. Each takes up to 256 KiB.
    [[nodiscard]] std::size_t pattern_count() const;

  private:
    std::shared_ptr<const Tree> tree_;
};

/// Formats a value in CEL's syntax, for messages and tests.
[[nodiscard]] std::string to_text(Value value, Evaluation& evaluation);

}  // namespace dlog::cel
