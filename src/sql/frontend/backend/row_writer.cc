// Writes SQL rows as JSON, as CSV, or as a file encoded by the engine.
#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backend/body_writer.h"
#include "backend/values.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/json.h"
#include "base/trim.h"
#include "wire/rows/printer.h"

namespace dlog::backend {

namespace {

std::vector<rows::Column> columns_of(std::span<const contract::Column> columns) {
    using contract::Type;
    constexpr Type kNumbers[] = {Type::kInt16, Type::kInt32,  Type::kInt64,
                                 Type::kFloat, Type::kDouble, Type::kNumeric};
    std::vector<rows::Column> all;
    for (const contract::Column& column : columns) {
        const bool is_one = !column.is_list;
        all.push_back(
            {.name = column.name,
             .is_number = is_one && std::ranges::find(kNumbers, column.type) != std::end(kNumbers),
             .is_boolean = is_one && column.type == Type::kBool,
             .is_json = is_one && column.type == Type::kJson});
    }
    return all;
}

/// The values of one row as text.
class RowTexts {
  public:
    /// `columns` must outlive this object.
    explicit RowTexts(std::span<const contract::Column> columns)
        : columns_(columns), ends_(columns.size()), values_(columns.size()) {}

    /// The values are valid until the next call.
    const rows::Values& of(const contract::Chunk& chunk, std::size_t row) {
        texts_.cut(0);
        for (std::size_t i = 0; i < columns_.size(); ++i) {
            if (!chunk.columns[i].is_null_at(row)) {
                append_text(texts_, columns_[i], chunk.columns[i], row);
            }
            ends_[i] = texts_.size();
        }
        // Take the views only now, because the buffer may have been reallocated.
        const std::string_view all = as_text(texts_.view());
        std::size_t start = 0;
        for (std::size_t i = 0; i < columns_.size(); ++i) {
            values_[i].reset();
            if (!chunk.columns[i].is_null_at(row)) values_[i] = all.substr(start, ends_[i] - start);
            start = ends_[i];
        }
        return values_;
    }

  private:
    const std::span<const contract::Column> columns_;
    wire::Output texts_;             ///< all values, concatenated
    std::vector<std::size_t> ends_;  ///< end offset of each value in `texts_`
    rows::Values values_;
};

/// Writes a line of text for each row.
class TextWriter final : public BodyWriter {
  public:
    /// With `is_array` the lines are the elements of a JSON array.
    TextWriter(rows::Format format, bool is_array) : format_(format), is_array_(is_array) {}

    void begin(std::span<const contract::Column> columns, wire::Output& output) override {
        texts_.emplace(columns);
        printer_ = rows::make_printer(format_, columns_of(columns), false);
        if (is_array_) output.text("[");
    }

    bool add(const contract::Chunk* rows, wire::Output& output) override {
        if (rows == nullptr) {
            output.text(printer_->end());
            if (is_array_) output.text("]\n");
            return false;
        }
        for (std::size_t row = 0; row < rows->row_count; ++row) add_row(*rows, row, output);
        return true;
    }

  private:
    void add_row(const contract::Chunk& chunk, std::size_t row, wire::Output& output) {
        std::string line = printer_->row(texts_->of(chunk, row));
        if (is_array_) {
            DLOG_ASSERT(line.ends_with('\n'));
            line.pop_back();
            if (std::exchange(has_rows_, true)) output.text(",\n");
        }
        output.text(line);
    }

    const rows::Format format_;
    const bool is_array_;
    std::optional<RowTexts> texts_;
    std::unique_ptr<rows::Printer> printer_;
    bool has_rows_ = false;
};

/// Writes `wire::RowFormat::kRows`. If the statement fails, the node writes the last line.
class LinesWriter final : public BodyWriter {
  public:
    void begin(std::span<const contract::Column> columns, wire::Output& output) override {
        texts_.emplace(columns);
        columns_ = columns_of(columns);
        const auto column_json = [](const contract::Column& column) {
            return json_object(
                {{"name", json_string(column.name)}, {"type", json_string(sql_name(column))}});
        };
        output.text(json_object({{"columns", json_array(columns, column_json)}}) + '\n');
    }

    bool add(const contract::Chunk* rows, wire::Output& output) override {
        if (rows == nullptr) return false;
        for (std::size_t row = 0; row < rows->row_count; ++row) {
            const rows::Values& values = texts_->of(*rows, row);
            std::string line = "[";
            for (std::size_t i = 0; i < values.size(); ++i) {
                if (i > 0) line += ',';
                rows::append_json_value(line, columns_[i], values[i]);
            }
            // A JSON value may contain newlines, but only as whitespace between tokens.
            std::ranges::replace(line, '\n', ' ');
            output.text(line + "]\n");
        }
        count_ += rows->row_count;
        return true;
    }

    void warn(std::string_view lines) override { warning_ = trim(lines); }

    void end(std::string_view tag, std::uint64_t affected, wire::Output& output) override {
        const std::uint64_t count = columns_.empty() ? affected : count_;
        std::string line =
            json_object({{"rows", std::to_string(count)}, {"command", json_string(tag)}});
        if (!warning_.empty())
            line.insert(line.size() - 1, ",\"warning\":" + json_string(warning_));
        output.text(line + '\n');
    }

  private:
    std::optional<RowTexts> texts_;
    std::vector<rows::Column> columns_;
    std::uint64_t count_ = 0;
    std::string warning_;
};

/// Writes `wire::RowFormat::kEvents` (HTML Living Standard §9.2). If the statement fails, the node
/// writes the last event.
class EventWriter final : public BodyWriter {
  public:
    void begin(std::span<const contract::Column> columns, wire::Output& output) override {
        texts_.emplace(columns);
        printer_ = rows::make_printer(rows::Format::kJson, columns_of(columns), false);
        output.text(kComment);
    }

    bool add(const contract::Chunk* rows, wire::Output& output) override {
        if (rows == nullptr) return false;
        // Send a keep-alive comment, because proxies close idle connections.
        pauses_ = rows->row_count == 0 ? pauses_ + 1 : 0;
        if (pauses_ % kSilentPausesMax == kSilentPausesMax - 1) output.text(kComment);
        for (std::size_t row = 0; row < rows->row_count; ++row) {
            const rows::Values& values = texts_->of(*rows, row);
            // A client that reconnects sends the last id, a resume token, as Last-Event-ID.
            if (values.size() >= 2 && values[values.size() - 2] == "progress")
                output.text("event: progress\nid: " + std::string(values.back().value_or("")) +
                            '\n');
            std::string line = printer_->row(values);
            line.pop_back();
            // A JSON value may contain newlines, but only as whitespace between tokens.
            std::ranges::replace_if(line, [](char c) { return c == '\n' || c == '\r'; }, ' ');
            output.text("data: " + line + "\n\n");
        }
        return true;
    }

  private:
    static constexpr std::string_view kComment = ":\n\n";
    static constexpr std::uint64_t kSilentPausesMax = 15;

    std::optional<RowTexts> texts_;
    std::unique_ptr<rows::Printer> printer_;
    std::uint64_t pauses_ = 0;  ///< the number of empty chunks since the last row
};

/// Forwards the chunks of a file that the engine encodes.
class FileWriter final : public BodyWriter {
  public:
    void begin(std::span<const contract::Column> /*columns*/, wire::Output& /*output*/) override {}
    bool add(const contract::Chunk* rows, wire::Output& output) override {
        if (rows == nullptr) return false;
        DLOG_ASSERT(rows->columns.size() == 1 && rows->row_count == 1, rows->row_count);
        output.text(rows->columns[0].at<std::string_view>(0));
        return true;
    }
};

}  // namespace

std::unique_ptr<BodyWriter> make_row_writer(wire::RowFormat format) {
    switch (format) {
        case wire::RowFormat::kJson:
            return std::make_unique<TextWriter>(rows::Format::kJson, true);
        case wire::RowFormat::kJsonLines:
            return std::make_unique<TextWriter>(rows::Format::kJson, false);
        case wire::RowFormat::kCsv:
            return std::make_unique<TextWriter>(rows::Format::kCsv, false);
        case wire::RowFormat::kRows:
            return std::make_unique<LinesWriter>();
        case wire::RowFormat::kEvents:
            return std::make_unique<EventWriter>();
        case wire::RowFormat::kParquet:
        case wire::RowFormat::kArrow:
            return std::make_unique<FileWriter>();
    }
    return nullptr;
}

}  // namespace dlog::backend
