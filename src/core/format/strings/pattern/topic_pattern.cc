#include "strings/pattern/topic_pattern.h"

#include <re2/re2.h>

#include <cstdint>

namespace dlog::pattern {

namespace {

/// The budget for a compiled pattern and RE2's DFA state cache. A pattern that exceeds it builds a
/// new state for every character, at a cost of up to kPatternSizeMax steps each.
constexpr std::int64_t kPatternMemoryMax = 2 << 20;
/// In RE2 instructions.
constexpr int kPatternSizeMax = 1'024;

/// How often RE2 reset its DFA state cache, or fell back to the slow NFA, on this thread.
thread_local int setbacks = 0;

void count_setbacks() {
    re2::hooks::SetDFAStateCacheResetHook(
        [](const re2::hooks::DFAStateCacheReset&) { ++setbacks; });
    re2::hooks::SetDFASearchFailureHook([](const re2::hooks::DFASearchFailure&) { ++setbacks; });
}

class Compiled {
  public:
    explicit Compiled(std::string_view pattern) : re2_(pattern, options()) {}

    [[nodiscard]] bool is_too_large() const {
        return re2_.error_code() == re2::RE2::ErrorPatternTooLarge ||
               (re2_.ok() && re2_.ProgramSize() > kPatternSizeMax);
    }
    [[nodiscard]] const re2::RE2& re2() const { return re2_; }

  private:
    static re2::RE2::Options options() {
        re2::RE2::Options options;
        options.set_log_errors(false);
        options.set_max_mem(kPatternMemoryMax);
        options.set_never_capture(true);
        return options;
    }

    re2::RE2 re2_;
};

}  // namespace

std::expected<void, std::string> check_pattern(std::string_view pattern) {
    if (pattern.size() > kPatternBytesMax) {
        return std::unexpected("it has " + std::to_string(pattern.size()) +
                               " bytes and may have at most " + std::to_string(kPatternBytesMax));
    }
    const Compiled compiled(pattern);
    if (compiled.is_too_large()) return std::unexpected("its compiled form is too large");
    if (!compiled.re2().ok()) return std::unexpected(compiled.re2().error());
    return {};
}

std::optional<std::vector<std::string>> matching_names(std::string_view pattern,
                                                       const std::vector<std::string_view>& names) {
    if (pattern.size() > kPatternBytesMax) return std::nullopt;
    const Compiled compiled(pattern);
    if (compiled.is_too_large() || !compiled.re2().ok()) return std::nullopt;
    [[maybe_unused]] static const bool kIsCounted = (count_setbacks(), true);
    setbacks = 0;
    std::vector<std::string> result;
    for (const std::string_view name : names) {
        if (re2::RE2::FullMatch(name, compiled.re2())) result.emplace_back(name);
        if (setbacks > 0) return std::nullopt;
    }
    return result;
}

}  // namespace dlog::pattern
