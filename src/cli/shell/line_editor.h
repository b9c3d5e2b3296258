/// Reads lines from the terminal with editing, history and completion (libedit).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::shell {

/// Owned by the thread that calls `read`, which blocks on user input.
class LineEditor {
  public:
    /// Returns the names that start with the word at the cursor.
    using Complete = std::function<std::vector<std::string>(std::string_view word)>;

    /// Loads `history_file`, and saves it whenever a line is added. An empty path disables
    /// persistence.
    LineEditor(std::string history_file, Complete complete);
    LineEditor(const LineEditor&) = delete;
    LineEditor& operator=(const LineEditor&) = delete;
    ~LineEditor();

    struct Line {
        std::string text;
        bool is_interrupted = false;  ///< Ctrl-C was pressed: discard the pending input
    };
    /// Returns the next line without its newline, or nullopt at the end of input.
    [[nodiscard]] std::optional<Line> read(std::string prompt);
    /// Adds a statement to the history.
    void remember(const std::string& statement);

  private:
    struct Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace dlog::shell
