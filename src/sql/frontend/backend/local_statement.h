/// A statement that runs without the engine.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "contract/engine.h"

namespace dlog::backend {

class LocalStatement final : public contract::Statement {
  public:
    /// Rows of strings.
    using Table = std::vector<std::vector<std::string>>;
    using Values = std::span<const std::optional<std::string>>;
    using Run = std::function<contract::Result<Table>(Values)>;

    LocalStatement(std::string_view tag, const std::vector<std::string>& columns, Run run);

    /// Adopts the parameters of another statement.
    void set_parameters(std::span<const contract::Column> parameters) {
        parameters_.assign(parameters.begin(), parameters.end());
    }

    [[nodiscard]] std::string_view tag() const override { return tag_; }
    [[nodiscard]] std::span<const contract::Column> parameters() const override {
        return parameters_;
    }
    [[nodiscard]] std::span<const contract::Column> columns() const override { return columns_; }
    [[nodiscard]] contract::Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> values) override;

  private:
    const std::string_view tag_;
    std::vector<contract::Column> columns_;
    std::vector<contract::Column> parameters_;
    Run run_;
};

/// Returns a statement that runs `act`, takes no parameters and returns no rows.
[[nodiscard]] std::shared_ptr<contract::Statement> quiet(
    std::string_view tag, std::function<contract::Result<void>()> act);

}  // namespace dlog::backend
