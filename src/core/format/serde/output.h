/// The JSON output of a decoder, with its limits and its error.
///
/// A small payload can stand for a huge value: an array of nulls, or of empty messages with long
/// field names. So each value is charged the approximate size of its JSON, against a budget that is
/// linear in the payload's size. Hidden values are charged and validated too, so that a projection
/// never changes the outcome.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "serde/plan.h"
#include "serde/scalars.h"

namespace dlog::serde {

/// Prepends a field to the location of an error: `city` becomes `address.city`.
void prepend_field(std::string& path, std::string_view name);

/// The functions that return bool return false after a failure.
class Output {
  public:
    Output(const Plan& plan, std::size_t payload_bytes, std::string& json);

    /// Adds what was charged to `work`.
    [[nodiscard]] Result<void> result(bool is_decoded, std::size_t& work) const;

  protected:
    /// The position of a map's entry in the output, from its leading comma.
    struct Entry {
        std::size_t start = 0;
        std::size_t value = 0;
    };

    bool fail(const char* reason) {
        reason_ = reason;
        return false;
    }
    bool charge(std::size_t cost) {
        budget_ -= static_cast<std::int64_t>(cost);
        return budget_ >= 0 || fail("the value expands to far more than its encoded size");
    }
    /// Starts a nested value. `close` ends it.
    bool descend() {
        return ++depth_ <= kValueDepthMax || fail("the value is nested more than 100 levels deep");
    }
    void put(std::string_view text) {
        if (is_shown_) json_ += text;
    }
    /// Encloses the items from `start` on, each of which has a leading comma.
    void close(std::size_t start, char opening, char closing);
    /// Ends a map. Only the last entry for each key is kept.
    void close_map(std::size_t start, const std::vector<Entry>& entries);

    /// Outputs a record's member, whose value `read` outputs.
    template <class Read>
    bool put_member(const Member& member, Read read) {
        const bool was_shown = is_shown_;
        is_shown_ = was_shown && member.is_shown;
        const std::size_t start = json_.size();
        put(member.prefix);
        if (!charge(member.prefix.size()) || !read() ||
            (member.is_dropped && !drop(member, start))) {
            prepend_field(path_, member.name);
            return false;
        }
        if (member.omits_null && is_shown_ && json_.ends_with(":null")) json_.resize(start);
        is_shown_ = was_shown;
        return true;
    }
    bool put_absent(const Member& member) {
        put(member.absent);
        return charge(member.absent.size());
    }

    /// Validates a scalar as it was read, and converts it to the member that `step.shown` uses.
    bool promote(const Step& step, Scalar& value) {
        if (step.kind == Kind::kString && !is_text(value.bytes))
            return fail("a string is not valid UTF-8");
        if (step.shown.logical == Logical::kDecimal && value.bytes.size() > kDecimalBytesMax)
            return fail("a decimal has more than 128 bytes");
        if (step.kind < Kind::kFloat && step.shown.kind == Kind::kFloat)
            value.real = static_cast<double>(static_cast<float>(value.integer));
        if (step.kind < Kind::kFloat && step.shown.kind == Kind::kDouble)
            value.real = static_cast<double>(value.integer);
        return true;
    }
    bool put_scalar(const Step& step, Scalar value);

    const Plan& plan_;
    std::string& json_;
    bool is_shown_ = true;
    int depth_ = 0;

  private:
    /// Removes the member that was output from `start` on, if it has its default.
    bool drop(const Member& member, std::size_t start);

    const std::int64_t budget_max_;
    std::int64_t budget_ = budget_max_;
    const char* reason_ = "";
    std::string path_;
};

}  // namespace dlog::serde
