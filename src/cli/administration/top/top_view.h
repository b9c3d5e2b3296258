/// The screen of `dlog top`: its tables, their sorting, and the effects of keys. Pure: takes a size
/// and returns lines.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "cli/administration/top/key.h"
#include "cli/administration/top/top_tables.h"

namespace dlog::cli {

struct ScreenLine {
    enum class Style { kPlain, kBold, kHead, kDim };
    std::string text;  ///< printable, and at most the screen width
    Style style = Style::kPlain;
};

/// Returns the ECMA-48 control sequences that draw the lines over the previous screen.
[[nodiscard]] std::string screen_text(const std::vector<ScreenLine>& lines);

class TopView {
  public:
    /// `place` is the address of the cluster.
    TopView(std::string place, Duration interval);

    /// Shows the report, unless the view is paused.
    void take(monitor::Report report);
    /// Shows an error below the last successful report.
    void fail(std::string_view why);
    /// Returns false if the key ends the program.
    [[nodiscard]] bool press(const Key& key);

    /// Renders at most `height` lines of at most `width` columns, and clamps scroll positions.
    [[nodiscard]] std::vector<ScreenLine> lines(std::size_t width, std::size_t height);

  private:
    static constexpr std::size_t kTables = 4;

    /// How one table is sorted and scrolled.
    struct TableState {
        std::size_t column = 0;
        bool is_descending = false;
        std::size_t first_row = 0;
    };

    [[nodiscard]] bool press_character(char character);
    void choose_column(std::size_t column);
    void move_focus(std::size_t step);
    void scroll(std::ptrdiff_t rows);
    void sort(std::size_t table);
    [[nodiscard]] std::string title() const;
    [[nodiscard]] std::string sums() const;
    [[nodiscard]] ScreenLine bottom() const;
    [[nodiscard]] std::vector<ScreenLine> help() const;
    [[nodiscard]] std::array<std::size_t, kTables> shared_rows(std::size_t height) const;
    void add_table(std::vector<ScreenLine>& lines, std::size_t index, std::size_t rows,
                   std::size_t width);

    const std::string place_;
    const Duration interval_;
    monitor::Report report_;
    std::vector<Table> tables_;
    std::array<TableState, kTables> table_states_;
    std::size_t focus_ = 1;
    bool has_report_ = false;
    bool is_paused_ = false;
    bool shows_help_ = false;
    std::string failure_;
};

}  // namespace dlog::cli
