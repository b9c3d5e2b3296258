/// Decodes the bytes that a terminal sends into keys.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::cli {

struct Key {
    enum class Kind : std::uint8_t {
        kCharacter,
        kUp,
        kDown,
        kLeft,
        kRight,
        kPageUp,
        kPageDown,
        kHome,
        kEnd,
        kTab,
        kBackTab,
        kEnter,
        kEscape,
    };
    Kind kind = Kind::kCharacter;
    char character = 0;  ///< printable ASCII; set only for kCharacter

    bool operator==(const Key&) const = default;
};

/// Reads ECMA-48 control sequences as xterm sends them. Skips unknown ones.
class KeyReader {
  public:
    /// Returns the complete keys, and buffers an incomplete escape sequence.
    [[nodiscard]] std::vector<Key> read(std::string_view bytes);
    /// True if an incomplete escape sequence is buffered.
    [[nodiscard]] bool is_waiting() const { return !rest_.empty(); }
    /// Flushes the buffer after an input timeout. A lone escape byte becomes the Escape key.
    [[nodiscard]] std::vector<Key> give_up();

  private:
    std::string rest_;
};

}  // namespace dlog::cli
