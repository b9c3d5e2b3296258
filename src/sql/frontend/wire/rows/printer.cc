#include "wire/rows/printer.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/assert.h"
#include "base/text.h"

namespace dlog::rows {

namespace {

/// The number of rows used to compute column widths. Later rows may overflow their column.
constexpr std::size_t kRowsToMeasure = 1000;

std::string padded(std::string_view text, std::size_t width, bool is_right) {
    const std::size_t missing = width - std::min(width, width_of(text));
    std::string padded(is_right ? missing : 0, ' ');
    padded += text;
    if (!is_right) padded.append(missing, ' ');
    return padded;
}

std::string count_text(std::size_t count) {
    return "(" + std::to_string(count) + (count == 1 ? " row)\n" : " rows)\n");
}

class TablePrinter final : public Printer {
  public:
    TablePrinter(std::vector<Column> columns, bool shows_count)
        : columns_(std::move(columns)), shows_count_(shows_count) {
        for (Column& column : columns_) {
            column.name = printable(column.name);
            widths_.push_back(width_of(column.name));
        }
    }

    std::string row(const Values& values) override {
        DLOG_ASSERT(values.size() == columns_.size(), values.size(), columns_.size());
        std::vector<std::string> cells;
        for (const auto& value : values) cells.push_back(value ? printable(*value) : "");
        ++count_;
        if (is_laid_out_) return line(cells);
        for (std::size_t i = 0; i < cells.size(); ++i) {
            widths_[i] = std::max(widths_[i], width_of(cells[i]));
        }
        held_.push_back(std::move(cells));
        return held_.size() < kRowsToMeasure ? std::string() : lay_out();
    }
    std::string flush() override { return held_.empty() ? "" : lay_out(); }
    std::string end() override {
        std::string text = is_laid_out_ ? "" : lay_out();
        if (shows_count_) text += count_text(count_) + "\n";
        return text;
    }

  private:
    std::string lay_out() {
        is_laid_out_ = true;
        std::string text;
        std::string rule;
        for (std::size_t i = 0; i < columns_.size(); ++i) {
            const std::size_t missing = widths_[i] - width_of(columns_[i].name);
            text += std::string(1 + missing / 2, ' ') + columns_[i].name +
                    std::string(missing - missing / 2 + 1, ' ');
            rule.append(widths_[i] + 2, '-');
            if (i + 1 < columns_.size()) {
                text += '|';
                rule += '+';
            }
        }
        if (!columns_.empty()) text += "\n" + rule + "\n";
        for (const auto& cells : std::exchange(held_, {})) text += line(cells);
        return text;
    }
    [[nodiscard]] std::string line(const std::vector<std::string>& cells) const {
        std::string text;
        for (std::size_t i = 0; i < cells.size(); ++i) {
            const bool is_last = i + 1 == cells.size();
            text += i == 0 ? " " : "| ";
            const bool is_padded = !is_last || columns_[i].is_number;
            text += padded(cells[i], is_padded ? widths_[i] : 0, columns_[i].is_number);
            if (!is_last) text += ' ';
        }
        return text + "\n";
    }

    std::vector<Column> columns_;
    const bool shows_count_;
    std::vector<std::size_t> widths_;
    std::vector<std::vector<std::string>> held_;
    bool is_laid_out_ = false;
    std::size_t count_ = 0;
};

class ExpandedPrinter final : public Printer {
  public:
    ExpandedPrinter(std::vector<Column> columns, bool shows_count)
        : columns_(std::move(columns)), shows_count_(shows_count) {
        for (const Column& column : columns_) width_ = std::max(width_, width_of(column.name));
    }
    std::string row(const Values& values) override {
        DLOG_ASSERT(values.size() == columns_.size(), values.size(), columns_.size());
        std::string text = "-[ RECORD " + std::to_string(++count_) + " ]\n";
        for (std::size_t i = 0; i < values.size(); ++i) {
            text += padded(printable(columns_[i].name), width_, false) + " | " +
                    (values[i] ? printable(*values[i]) : "") + "\n";
        }
        return text;
    }
    std::string end() override { return shows_count_ ? count_text(count_) + "\n" : ""; }

  private:
    const std::vector<Column> columns_;
    const bool shows_count_;
    std::size_t width_ = 0;
    std::size_t count_ = 0;
};

class CsvPrinter final : public Printer {
  public:
    explicit CsvPrinter(const std::vector<Column>& columns) : column_count_(columns.size()) {
        for (const Column& column : columns) add(head_, column.name);
        end_line(head_);
    }
    std::string row(const Values& values) override {
        DLOG_ASSERT(values.size() == column_count_, values.size(), column_count_);
        std::string text = std::exchange(head_, "");
        for (const auto& value : values) {
            if (value) {
                // As in PostgreSQL, quotes distinguish an empty string from NULL.
                add(text, *value);
            } else {
                text += ',';
            }
        }
        end_line(text);
        return text;
    }
    std::string end() override { return std::exchange(head_, ""); }

  private:
    /// Replaces the trailing comma with a newline. A result without columns, as from CREATE TABLE,
    /// has no lines.
    static void end_line(std::string& line) {
        if (!line.empty()) line.back() = '\n';
    }
    static void add(std::string& to, std::string_view text) {
        if (!text.empty() && text.find_first_of(",\"\r\n") == std::string_view::npos) {
            to += text;
        } else {
            to += '"';
            for (const char c : text) to.append(c == '"' ? 2 : 1, c);
            to += '"';
        }
        to += ',';
    }
    const std::size_t column_count_;
    std::string head_;
};

class JsonPrinter final : public Printer {
  public:
    explicit JsonPrinter(std::vector<Column> columns) : columns_(std::move(columns)) {}
    std::string row(const Values& values) override {
        DLOG_ASSERT(values.size() == columns_.size(), values.size(), columns_.size());
        std::string text = "{";
        for (std::size_t i = 0; i < values.size(); ++i) {
            text += i == 0 ? "\"" : ",\"";
            append_json_text(text, columns_[i].name);
            text += "\":";
            append_json_value(text, columns_[i], values[i]);
        }
        return text + "}\n";
    }
    std::string end() override { return {}; }

  private:
    const std::vector<Column> columns_;
};

}  // namespace

void append_json_value(std::string& to, const Column& column,
                       const std::optional<std::string_view>& value) {
    constexpr std::array<std::string_view, 3> kNotInJson = {"NaN", "Infinity", "-Infinity"};
    if (!value) {
        to += "null";
    } else if (column.is_boolean) {
        to += *value == "t" ? "true" : "false";
    } else if (column.is_json ||
               (column.is_number && std::ranges::find(kNotInJson, *value) == kNotInJson.end())) {
        to += *value;
    } else {
        to += '"';
        append_json_text(to, *value);
        to += '"';
    }
}

std::size_t width_of(std::string_view text) {
    std::size_t width = 0;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const auto byte = static_cast<unsigned char>(text[at]);
        if ((byte & 0xC0U) == 0x80U) continue;  // UTF-8 continuation byte
        // Approximated from the UTF-8 lead byte: CJK, Hangul and emoji count as wide.
        const bool is_wide = (byte >= 0xE3U && byte <= 0xEDU) || byte >= 0xF0U;
        width += is_wide ? 2 : 1;
    }
    return width;
}

std::optional<Format> format_named(std::string_view name) {
    if (name == "table") return Format::kTable;
    if (name == "expanded") return Format::kExpanded;
    if (name == "csv") return Format::kCsv;
    if (name == "json") return Format::kJson;
    return std::nullopt;
}

std::unique_ptr<Printer> make_printer(Format format, std::vector<Column> columns,
                                      bool shows_count) {
    switch (format) {
        case Format::kExpanded:
            return std::make_unique<ExpandedPrinter>(std::move(columns), shows_count);
        case Format::kCsv:
            return std::make_unique<CsvPrinter>(columns);
        case Format::kJson:
            return std::make_unique<JsonPrinter>(std::move(columns));
        default:
            return std::make_unique<TablePrinter>(std::move(columns), shows_count);
    }
}

}  // namespace dlog::rows
