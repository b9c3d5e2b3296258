/// For tests: an engine that knows a few statements.
///
///     SELECT series 5        rows 0 to 4
///     SELECT types           a row with a value of every type, and one of nulls
///     SELECT echo $1         its parameter
///     INSERT 3               changes three rows; as many as there are parentheses after VALUES
///     SELECT sleep           until it is interrupted
///     SELECT gone            fails because the session is over
///     BEGIN, COMMIT, ROLLBACK
///
/// A series is a file, too: the name of its format, and "end".
#pragma once

#include <atomic>
#include <charconv>
#include <chrono>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "base/result.h"
#include "contract/engine.h"

namespace dlog::backend::testing {

using Lines = std::vector<std::string>;

using contract::Chunk;
using contract::Column;
using contract::Result;
using contract::TransactionState;
using contract::Type;

struct SharedState {
    std::atomic<bool> is_interrupted = false;
    TransactionState transaction = TransactionState::kNone;
    /// The inserted values, in order.
    std::vector<std::optional<std::string>> inserted = {};
    std::vector<std::string> prepared = {};
    int open_rows = 0;
};

/// A number series, with a few hundred rows per chunk.
class SeriesRows final : public contract::Rows {
  public:
    SeriesRows(std::int64_t end, SharedState& state) : end_(end), state_(state) {
        ++state_.open_rows;
    }
    ~SeriesRows() override { --state_.open_rows; }
    [[nodiscard]] Result<const Chunk*> next() override {
        numbers_.clear();
        while (at_ < end_ && numbers_.size() < 300) numbers_.push_back(at_++);
        if (numbers_.empty()) return nullptr;
        chunk_ = {.row_count = numbers_.size(), .columns = {{.data = numbers_.data()}}};
        return &chunk_;
    }
    [[nodiscard]] std::uint64_t affected() const override { return 0; }

  private:
    std::int64_t at_ = 0;
    const std::int64_t end_;
    SharedState& state_;
    std::vector<std::int64_t> numbers_;
    Chunk chunk_;
};

/// One row with a value of each type, followed by a row of nulls.
class TypeRows final : public contract::Rows {
  public:
    [[nodiscard]] static std::vector<Column> columns() {
        std::vector<Column> columns;
        constexpr std::string_view kNames[] = {"b",  "i2", "i4",  "i8", "f4", "f8", "d", "t",
                                               "ts", "tz", "num", "iv", "u",  "s",  "j", "raw"};
        for (std::size_t at = 0; at < std::size(kNames); ++at) {
            columns.push_back({.name = std::string(kNames[at]), .type = static_cast<Type>(at)});
        }
        columns.push_back({.name = "list", .type = Type::kInt32, .is_list = true});
        return columns;
    }
    TypeRows() {
        const void* const data[] = {&yes_,  &small_, &medium_,  &large_, &real_,    &double_,
                                    &date_, &time_,  &instant_, &zoned_, &numeric_, &interval_,
                                    &uuid_, &text_,  &json_,    &bytes_, &list_};
        for (const void* const value : data) {
            chunk_.columns.push_back({.data = value, .is_null = kIsNull});
        }
        chunk_.row_count = 2;
    }
    [[nodiscard]] Result<const Chunk*> next() override {
        return std::exchange(is_read_, true) ? nullptr : &chunk_;
    }
    [[nodiscard]] std::uint64_t affected() const override { return 0; }

  private:
    static constexpr bool kIsNull[] = {false, true};
    bool yes_ = true;
    std::int16_t small_ = -2;
    std::int32_t medium_ = 70'000;
    std::int64_t large_ = 5'000'000'000;
    float real_ = 0.1F;
    double double_ = 1e300;
    std::int32_t date_ = 20'000;
    std::int64_t time_ = 3'723'500'000;
    std::int64_t instant_ = 1'700'000'000'123'456;
    std::int64_t zoned_ = -1;
    std::string_view numeric_ = "-12.50";
    std::string_view interval_ = "1 year 2 mons 3 days 04:05:06";
    std::string_view uuid_ = "00112233-4455-6677-8899-aabbccddeeff";
    std::string_view text_ = "gr\xC3\xBC\xC3\x9F\tdich";
    std::string_view json_ = R"({"a":1})";
    std::string_view bytes_{"\x00\xFF", 2};
    std::string_view list_ = "{1,NULL,3}";
    bool is_read_ = false;
    Chunk chunk_;
};

/// One row of strings, or only an affected row count.
class SmallRows final : public contract::Rows {
  public:
    explicit SmallRows(std::uint64_t affected) : affected_(affected) {}
    explicit SmallRows(const std::vector<std::optional<std::string>>& values) : values_(values) {
        is_null_ = std::make_unique<bool[]>(values_.size());
        for (std::size_t at = 0; at < values_.size(); ++at) {
            views_.emplace_back(values_[at].value_or(""));
            is_null_[at] = !values_[at];
        }
        for (std::size_t at = 0; at < values_.size(); ++at) {
            if (values_[at]) views_[at] = *values_[at];
            chunk_.columns.push_back({.data = &views_[at], .is_null = &is_null_[at]});
        }
        chunk_.row_count = 1;
    }
    [[nodiscard]] Result<const Chunk*> next() override {
        return std::exchange(is_read_, true) || values_.empty() ? nullptr : &chunk_;
    }
    [[nodiscard]] std::uint64_t affected() const override { return affected_; }

  private:
    std::uint64_t affected_ = 0;
    std::vector<std::optional<std::string>> values_;
    std::vector<std::string_view> views_;
    std::unique_ptr<bool[]> is_null_;
    bool is_read_ = false;
    Chunk chunk_;
};

/// The chunks of a file.
class PieceRows final : public contract::Rows {
  public:
    PieceRows(std::vector<std::string> pieces, std::uint64_t row_count)
        : pieces_(std::move(pieces)), row_count_(row_count) {}
    [[nodiscard]] Result<const Chunk*> next() override {
        if (at_ == pieces_.size()) return nullptr;
        piece_ = pieces_[at_++];
        return &chunk_;
    }
    [[nodiscard]] std::uint64_t affected() const override { return row_count_; }

  private:
    const std::vector<std::string> pieces_;
    const std::uint64_t row_count_;
    std::size_t at_ = 0;
    std::string_view piece_;
    const Chunk chunk_{.row_count = 1, .columns = {{.data = &piece_}}};
};

class TestStatement final : public contract::Statement {
  public:
    TestStatement(SharedState& state, std::string text) : state_(state), text_(std::move(text)) {
        if (is("SELECT series")) columns_ = {{.name = "n", .type = Type::kInt64}};
        if (is("SELECT types")) columns_ = TypeRows::columns();
        if (is("SELECT sleep") || is("SELECT echo")) columns_ = {{.name = "text"}};
        if (is("SELECT *") || is("SELECT a, b")) columns_ = {{.name = "a"}, {.name = "b"}};
        const auto parameters = std::ranges::count(text_, '$');
        parameters_.resize(static_cast<std::size_t>(parameters));
    }
    [[nodiscard]] std::string_view tag() const override {
        return std::string_view(text_).substr(0, text_.find(' '));
    }
    [[nodiscard]] std::span<const Column> parameters() const override { return parameters_; }
    [[nodiscard]] std::span<const Column> columns() const override { return columns_; }

    [[nodiscard]] Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> values) override {
        if (state_.transaction == TransactionState::kFailed && !is("ROLLBACK")) {
            return unexpected(contract::Error{.sqlstate = "25P02", .message = "it has failed"});
        }
        if (is("BEGIN")) state_.transaction = TransactionState::kOpen;
        if (is("COMMIT") || is("ROLLBACK")) state_.transaction = TransactionState::kNone;
        if (is("SELECT sleep")) return sleep();
        if (is("SELECT gone")) {
            return unexpected(contract::Error{.sqlstate = "57P01", .message = "it is over"});
        }
        if (is("SELECT series")) return std::make_unique<SeriesRows>(number(14), state_);
        if (is("SELECT types")) return std::make_unique<TypeRows>();
        if (is("SELECT echo")) {
            return std::make_unique<SmallRows>(std::vector(values.begin(), values.end()));
        }
        if (!is("INSERT")) return std::make_unique<SmallRows>(0);
        state_.inserted.insert(state_.inserted.end(), values.begin(), values.end());
        const auto rows =
            std::ranges::count(text_.substr(std::min(text_.find(" VALUES"), text_.size())), '(');
        return std::make_unique<SmallRows>(rows > 0 ? rows : number(7));
    }
    [[nodiscard]] Result<std::unique_ptr<contract::Rows>> run_as_file(
        contract::FileFormat format, std::span<const std::optional<std::string>> values) override {
        if (!is("SELECT series")) return Statement::run_as_file(format, values);
        const bool is_parquet = format == contract::FileFormat::kParquet;
        return std::make_unique<PieceRows>(
            std::vector<std::string>{is_parquet ? "parquet" : "arrow", "end"}, number(14));
    }

  private:
    [[nodiscard]] bool is(std::string_view start) const { return text_.starts_with(start); }
    [[nodiscard]] std::uint64_t number(std::size_t at) const {
        std::uint64_t value = 0;
        std::from_chars(text_.data() + at, text_.data() + text_.size(), value);
        return value;
    }
    Result<std::unique_ptr<contract::Rows>> sleep() {
        while (!state_.is_interrupted.exchange(false)) {
            std::this_thread::sleep_for(std::chrono::milliseconds(1));
        }
        return unexpected(contract::Error{.sqlstate = "57014",
                                          .message = "canceling statement due to user request"});
    }

    SharedState& state_;
    const std::string text_;
    std::vector<Column> columns_;
    std::vector<Column> parameters_;
};

class TestSession final : public contract::Session {
  public:
    explicit TestSession(SharedState& state) : state_(state) {}
    [[nodiscard]] Result<std::unique_ptr<contract::Statement>> prepare(
        std::string_view text, std::span<const std::string> parameter_types = {}) override {
        state_.prepared.emplace_back(text);
        for (const std::string& type : parameter_types) state_.prepared.back() += "; " + type;
        for (const std::string_view start : {"SELECT", "INSERT", "BEGIN", "COMMIT", "ROLLBACK"}) {
            if (text.starts_with(start)) {
                return std::make_unique<TestStatement>(state_, std::string(text));
            }
        }
        note_failure();
        return unexpected(
            contract::Error{.sqlstate = "42601", .message = "syntax error", .position = 1});
    }
    void note_failure() override {
        if (state_.transaction == TransactionState::kOpen)
            state_.transaction = TransactionState::kFailed;
    }
    [[nodiscard]] TransactionState transaction() const override { return state_.transaction; }
    void interrupt() override { state_.is_interrupted = true; }

  private:
    SharedState& state_;
};

}  // namespace dlog::backend::testing
