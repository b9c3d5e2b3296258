/// A session for tests that returns results as text.
#pragma once

#include <doctest/doctest.h>

#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/engine.h"
#include "contract/testing_log.h"

namespace dlog::contract {

/// The number of rows in DuckDB's smallest row group.
inline constexpr std::int64_t kRowGroup = 2048;

inline constexpr const char* kBeginRepeatableRead = "BEGIN ISOLATION LEVEL REPEATABLE READ";

/// Opens an engine for the whole program, never destroyed: DuckDB's shutdown needs thread-local
/// data of the main thread, which is destroyed before static objects are.
inline Engine* open_lasting_engine(const std::vector<EngineFeature>& features) {
    auto opened = open_engine({.threads = 2}, features);
    REQUIRE_MESSAGE(opened.has_value(), opened.error().message);
    return opened->release();
}

/// The shared engine without features.
inline Engine& testing_engine() {
    static Engine* const engine = open_lasting_engine({});
    return *engine;
}

inline std::string text_at(const Column& column, const Values& values, std::size_t row) {
    if (values.is_null_at(row)) return "NULL";
    if (column.is_list) return std::string(values.at<std::string_view>(row));
    switch (column.type) {
        case Type::kBool:
            return values.at<bool>(row) ? "true" : "false";
        case Type::kInt16:
            return std::to_string(values.at<std::int16_t>(row));
        case Type::kInt32:
        case Type::kDate:
            return std::to_string(values.at<std::int32_t>(row));
        case Type::kInt64:
        case Type::kTime:
        case Type::kTimestamp:
        case Type::kTimestampTz:
            return std::to_string(values.at<std::int64_t>(row));
        case Type::kFloat:
        case Type::kDouble: {
            const double number = column.type == Type::kFloat
                                      ? static_cast<double>(values.at<float>(row))
                                      : values.at<double>(row);
            std::array<char, 64> digits{};
            (void)std::snprintf(digits.data(), digits.size(), "%.10g", number);
            return digits.data();
        }
        default:
            return std::string(values.at<std::string_view>(row));
    }
}

struct Answer {
    std::vector<Column> columns;
    std::vector<std::vector<std::string>> rows;
    std::uint64_t affected = 0;
    std::string tag;
    std::optional<Error> error;

    /// Returns one line per row with values separated by "|", or the error's code and message.
    [[nodiscard]] std::string text() const {
        if (error) return error->sqlstate + " " + error->message;
        std::string text;
        for (const auto& row : rows) {
            for (std::size_t i = 0; i < row.size(); ++i) text += (i == 0 ? "" : "|") + row[i];
            text += '\n';
        }
        return text;
    }
};

class TestingSession {
  public:
    explicit TestingSession(std::shared_ptr<Log> log, Engine& engine = testing_engine())
        : session_(engine.connect(std::move(log), "alice")) {}

    Answer run(std::string_view sql, const std::vector<std::optional<std::string>>& values = {}) {
        Answer answer;
        auto statement = session_->prepare(sql);
        if (!statement) return failed(std::move(answer), statement.error());
        const auto columns = (*statement)->columns();
        answer.columns.assign(columns.begin(), columns.end());
        auto rows = (*statement)->run(values);
        if (!rows) return failed(std::move(answer), rows.error());
        while (true) {
            const auto chunk = (*rows)->next();
            if (!chunk) return failed(std::move(answer), chunk.error());
            if (*chunk == nullptr) break;
            for (std::size_t row = 0; row < (*chunk)->row_count; ++row) {
                auto& texts = answer.rows.emplace_back();
                for (std::size_t i = 0; i < columns.size(); ++i)
                    texts.push_back(text_at(columns[i], (*chunk)->columns[i], row));
            }
        }
        answer.affected = (*rows)->affected();
        answer.tag = (*statement)->tag();
        return answer;
    }

    std::string operator()(std::string_view sql,
                           const std::vector<std::optional<std::string>>& values = {}) {
        return run(sql, values).text();
    }

    Session& session() { return *session_; }

  private:
    static Answer failed(Answer answer, Error error) {
        answer.error = std::move(error);
        return answer;
    }

    std::unique_ptr<Session> session_;
};

}  // namespace dlog::contract
