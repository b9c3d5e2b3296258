#include "cli/administration/top/top_view.h"

#include <algorithm>
#include <compare>
#include <utility>

#include "base/assert.h"
#include "base/decimal.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/bench_support.h"
#include "cli/progress.h"
#include "cli/text.h"

namespace dlog::cli {

namespace {

using Style = ScreenLine::Style;

constexpr std::size_t kHeadLines = 2;
/// A table's header and the blank line before it.
constexpr std::size_t kTableLines = 2;
constexpr std::size_t kPage = 10;
constexpr std::size_t kNameColumnsMin = 8;
constexpr std::string_view kGap = "  ";
constexpr std::string_view kDescending = "\u25bc";
constexpr std::string_view kAscending = "\u25b2";

std::string_view style_text(Style style) {
    switch (style) {
        case Style::kPlain:
            return {};
        case Style::kBold:
            return "\x1b[1m";
        case Style::kHead:
            return "\x1b[7m";
        case Style::kDim:
            return "\x1b[2m";
    }
    return {};
}

std::string fitted_cell(std::string_view text, std::size_t width, bool is_at_right) {
    std::string cell = clipped(text, width);
    const std::string blanks(width - columns_of(cell), ' ');
    return is_at_right ? blanks + cell : cell + blanks;
}

/// Returns the column widths. The first text column shrinks if the table does not fit.
std::vector<std::size_t> column_widths(const Table& table, std::size_t width) {
    std::vector<std::size_t> widths;
    std::size_t all = 0;
    for (std::size_t i = 0; i < table.columns.size(); ++i) {
        std::size_t widest = table.columns[i].title.size() + 1;  // +1 for the sort mark
        for (const auto& row : table.rows) widest = std::max(widest, columns_of(row[i].text));
        widths.push_back(widest);
        all += kGap.size() + widest;
    }
    const auto words = std::ranges::find(table.columns, false, &Column::is_number);
    if (words != table.columns.end() && all > width) {
        std::size_t& name = widths[static_cast<std::size_t>(words - table.columns.begin())];
        const std::size_t least = std::min(name, kNameColumnsMin);
        name = std::max(least, name - std::min(name, all - width));
    }
    return widths;
}

std::string speed_text(double bytes_per_second) {
    return size_text(static_cast<std::uint64_t>(std::max(bytes_per_second, 0.0))) + "/s";
}

}  // namespace

std::string screen_text(const std::vector<ScreenLine>& lines) {
    std::string out = "\x1b[H";
    for (std::size_t i = 0; i < lines.size(); ++i) {
        if (i > 0) out += "\r\n";
        // Clear the line before writing it. Clearing afterwards would erase the last column of a
        // full line.
        out += "\x1b[K";
        out += style_text(lines[i].style);
        out += lines[i].text;
        if (lines[i].style != Style::kPlain) out += "\x1b[0m";
    }
    return out + "\x1b[J";
}

TopView::TopView(std::string place, Duration interval)
    : place_(printable(place)), interval_(interval) {
    tables_ = tables_of({});
    DLOG_ASSERT(tables_.size() == kTables, tables_.size());
    // Default sort order: nodes by id, topics by incoming bytes, groups by lag, requests by rate.
    table_states_ = {TableState{}, TableState{4, true}, TableState{3, true}, TableState{1, true}};
}

void TopView::take(monitor::Report report) {
    failure_.clear();
    if (is_paused_) return;
    has_report_ = true;
    tables_ = tables_of(report);
    report_ = std::move(report);
    for (std::size_t i = 0; i < kTables; ++i) sort(i);
    if (tables_[focus_].rows.empty()) move_focus(1);
}

void TopView::fail(std::string_view why) {
    failure_ = printable(why);
}

/// Sorts a table by its selected column, and breaks ties by name.
void TopView::sort(std::size_t table) {
    const TableState& state = table_states_[table];
    const std::vector<Column>& columns = tables_[table].columns;
    const auto words = std::ranges::find(columns, false, &Column::is_number);
    const auto name = static_cast<std::size_t>(words - columns.begin());
    const auto order = [&](const std::vector<Cell>& a, const std::vector<Cell>& b) {
        const Cell& first = a[state.column];
        const Cell& second = b[state.column];
        return columns[state.column].is_number
                   ? std::partial_ordering(first.number <=> second.number)
                   : std::partial_ordering(first.text <=> second.text);
    };
    const auto is_before = [&](const std::vector<Cell>& a, const std::vector<Cell>& b) {
        const std::partial_ordering ordered = order(a, b);
        if (ordered == 0) return a[name].text < b[name].text;
        return state.is_descending ? ordered > 0 : ordered < 0;
    };
    std::ranges::sort(tables_[table].rows, is_before);
}

bool TopView::press(const Key& key) {
    if (shows_help_) {
        shows_help_ = false;
        return key != Key{Key::Kind::kCharacter, 'q'};
    }
    TableState& state = table_states_[focus_];
    const std::size_t columns = tables_[focus_].columns.size();
    switch (key.kind) {
        case Key::Kind::kCharacter:
            return press_character(key.character);
        case Key::Kind::kLeft:
            choose_column((state.column + columns - 1) % columns);
            break;
        case Key::Kind::kRight:
            choose_column((state.column + 1) % columns);
            break;
        case Key::Kind::kUp:
            scroll(-1);
            break;
        case Key::Kind::kDown:
            scroll(1);
            break;
        case Key::Kind::kPageUp:
            scroll(-std::ptrdiff_t{kPage});
            break;
        case Key::Kind::kPageDown:
            scroll(kPage);
            break;
        case Key::Kind::kHome:
            state.first_row = 0;
            break;
        case Key::Kind::kEnd:
            state.first_row = tables_[focus_].rows.size();
            break;
        case Key::Kind::kTab:
            move_focus(1);
            break;
        case Key::Kind::kBackTab:
            move_focus(kTables - 1);
            break;
        case Key::Kind::kEnter:
        case Key::Kind::kEscape:
            break;
    }
    return true;
}

bool TopView::press_character(char character) {
    TableState& state = table_states_[focus_];
    switch (character) {
        case 'q':
            return false;
        case '?':
        case 'h':
            shows_help_ = true;
            return true;
        case 'p':
        case ' ':
            is_paused_ = !is_paused_;
            return true;
        case 'r':
            state.is_descending = !state.is_descending;
            sort(focus_);
            return true;
        case 'j':
            scroll(1);
            return true;
        case 'k':
            scroll(-1);
            return true;
        default:
            break;
    }
    const std::vector<Column>& columns = tables_[focus_].columns;
    const auto found = std::ranges::find(columns, character, &Column::letter);
    if (found != columns.end()) choose_column(static_cast<std::size_t>(found - columns.begin()));
    return true;
}

/// Sorts by the column, or reverses the order if the table is already sorted by it.
void TopView::choose_column(std::size_t column) {
    TableState& state = table_states_[focus_];
    const bool is_same = state.column == column;
    state.is_descending =
        is_same ? !state.is_descending : tables_[focus_].columns[column].is_number;
    state.column = column;
    state.first_row = 0;
    sort(focus_);
}

/// Moves the focus to the next non-empty table.
void TopView::move_focus(std::size_t step) {
    for (std::size_t i = 0; i < kTables; ++i) {
        focus_ = (focus_ + step) % kTables;
        if (!tables_[focus_].rows.empty()) return;
    }
}

void TopView::scroll(std::ptrdiff_t rows) {
    std::size_t& first = table_states_[focus_].first_row;
    const auto last = static_cast<std::ptrdiff_t>(tables_[focus_].rows.size());
    const auto wanted =
        std::clamp<std::ptrdiff_t>(static_cast<std::ptrdiff_t>(first) + rows, 0, last);
    first = static_cast<std::size_t>(wanted);
}

std::string TopView::title() const {
    std::string text = "dlog top  " + place_;
    if (!has_report_) return text + "  loading";
    const std::string time = utc_text(report_.wall);
    text += "  " + time + "  " + plural(report_.nodes.size(), "node") + ", " +
            plural(report_.topics.size(), "topic") + ", " + plural(report_.groups.size(), "group") +
            "  every " + decimal(interval_.seconds(), 1) + " s";
    return is_paused_ ? text + "  PAUSED" : text;
}

std::string TopView::sums() const {
    double grown = 0;
    double bytes_in = 0;
    double bytes_out = 0;
    std::int64_t size = 0;
    for (const monitor::TopicRow& topic : report_.topics) grown += topic.bytes_in;
    for (const monitor::NodeRow& node : report_.nodes) {
        bytes_in += node.bytes_in.value_or(0);
        bytes_out += node.bytes_out.value_or(0);
        size += std::max<std::int64_t>(node.size_bytes, 0);
    }
    std::string text = "in " + decimal(report_.records_in, 1) + " records/s, " +
                       speed_text(report_.has_metrics ? bytes_in : grown) + "   out ";
    if (report_.has_metrics) text += speed_text(bytes_out) + ", ";
    text += decimal(report_.records_out, 1) + " records/s by groups   on disk ";
    return text + size_text(static_cast<std::uint64_t>(size));
}

ScreenLine TopView::bottom() const {
    if (!failure_.empty()) return {"! " + failure_, Style::kBold};
    if (!report_.complaints.empty()) {
        return {"! " + printable(report_.complaints.front()), Style::kBold};
    }
    return {
        "q quit  ? help  p pause  Tab table  \u2190\u2192 sort by  r reverse  \u2191\u2193 scroll",
        Style::kDim};
}

std::vector<ScreenLine> TopView::help() const {
    std::vector<ScreenLine> lines = {
        {"dlog top: keys", Style::kBold},
        {},
        {"  q, Ctrl-C      quit"},
        {"  p, Space       pause or resume"},
        {"  Tab            next table; Shift-Tab: previous table"},
        {"  \u2190 \u2192            sort by the column to the left or right"},
        {"  r              reverse the sort order"},
        {"  \u2191 \u2193, k j       scroll; Page Up, Page Down, Home and End too"},
        {},
        {"  Press a column's letter to sort by it, and again to reverse:"},
    };
    for (const Table& table : tables_) {
        std::string text = "  " + fitted_cell(table.name, 10, false);
        for (const Column& column : table.columns) {
            text += std::string("  ") + column.letter + ' ' + std::string(column.title);
        }
        lines.push_back({std::move(text)});
    }
    lines.push_back({});
    lines.push_back({"  Press any key to return."});
    return lines;
}

/// Distributes the screen's rows among the tables round-robin. The focused table gets two rows per
/// round.
std::array<std::size_t, TopView::kTables> TopView::shared_rows(std::size_t height) const {
    std::array<std::size_t, kTables> rows{};
    std::size_t taken = kHeadLines + 1;
    for (const Table& table : tables_) taken += table.rows.empty() ? 0 : kTableLines;
    std::size_t left = height > taken ? height - taken : 0;
    for (bool is_full = false; left > 0 && !is_full;) {
        is_full = true;
        for (std::size_t i = 0; i < kTables; ++i) {
            const std::size_t wanted = tables_[i].rows.size() - rows[i];
            const std::size_t given = std::min({wanted, left, std::size_t{i == focus_ ? 2U : 1U}});
            rows[i] += given;
            left -= given;
            is_full = is_full && given == 0;
        }
    }
    return rows;
}

void TopView::add_table(std::vector<ScreenLine>& lines, std::size_t index, std::size_t rows,
                        std::size_t width) {
    const Table& table = tables_[index];
    TableState& state = table_states_[index];
    const std::vector<std::size_t> widths = column_widths(table, width);
    std::string head;
    for (std::size_t i = 0; i < widths.size(); ++i) {
        std::string title(table.columns[i].title);
        if (i == state.column) title += state.is_descending ? kDescending : kAscending;
        head += (i == 0 && index == focus_ ? "> " : std::string(kGap)) +
                fitted_cell(title, widths[i], table.columns[i].is_number);
    }
    lines.push_back({});
    lines.push_back({fitted_cell(head, width, false), Style::kHead});
    state.first_row = std::min(state.first_row, table.rows.size() - rows);
    for (std::size_t row = state.first_row; row < state.first_row + rows; ++row) {
        std::string text;
        for (std::size_t i = 0; i < widths.size(); ++i) {
            text += std::string(kGap) +
                    fitted_cell(table.rows[row][i].text, widths[i], table.columns[i].is_number);
        }
        lines.push_back({std::move(text)});
    }
}

std::vector<ScreenLine> TopView::lines(std::size_t width, std::size_t height) {
    if (width == 0 || height == 0) return {};
    std::vector<ScreenLine> lines;
    if (shows_help_) {
        lines = help();
    } else {
        lines = {{title(), Style::kBold}, {has_report_ ? sums() : ""}};
        const std::array<std::size_t, kTables> rows = shared_rows(height);
        for (std::size_t i = 0; i < kTables; ++i) {
            if (!tables_[i].rows.empty()) add_table(lines, i, rows[i], width);
        }
        lines.resize(std::max(lines.size(), height - 1));
    }
    lines.resize(std::min(lines.size(), shows_help_ ? height : height - 1));
    if (!shows_help_) lines.push_back(bottom());
    for (ScreenLine& line : lines) line.text = clipped(line.text, width);
    return lines;
}

}  // namespace dlog::cli
