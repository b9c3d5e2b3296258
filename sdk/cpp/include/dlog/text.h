/// A string type for the public API, because <string> alone compiles slower than all these headers.
#pragma once

#include <string_view>

namespace dlog {

/// An immutable string that owns its bytes. Converts from anything that converts to
/// `std::string_view`, and to `std::string_view`.
class Text {
  public:
    Text() = default;
    template <class Source>
        requires requires(const Source& source, std::string_view view) { view = source; }
    // NOLINTNEXTLINE(google-explicit-constructor): made to convert
    Text(const Source& source) : Text(copy_of(source)) {}
    Text(const Text& other) : Text(copy_of(other.view_)) {}
    Text(Text&& other) noexcept : view_(other.view_) { other.view_ = {}; }
    Text& operator=(Text other) noexcept {
        const std::string_view mine = view_;
        view_ = other.view_;
        other.view_ = mine;
        return *this;
    }
    ~Text() { delete[] view_.data(); }

    [[nodiscard]] std::string_view view() const { return view_; }
    // NOLINTNEXTLINE(google-explicit-constructor): made to convert
    operator std::string_view() const { return view_; }
    /// Returns a null-terminated string, valid until this object is assigned to or destroyed.
    [[nodiscard]] const char* c_str() const { return view_.data() == nullptr ? "" : view_.data(); }

  private:
    [[nodiscard]] static Text copy_of(std::string_view view) {
        Text text;
        if (view.empty()) return text;
        char* const bytes = new char[view.size() + 1];
        bytes[view.copy(bytes, view.size())] = '\0';
        text.view_ = {bytes, view.size()};
        return text;
    }
    std::string_view view_;
};

}  // namespace dlog
