/// Where the selected records of a pipeline go.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string>

#include "pipelines/context.h"
#include "pipelines/plan.h"
#include "port/task.h"
#include "record/reader.h"
#include "wasm/transform/transformer.h"

namespace dlog::pipelines {

/// Errors are messages for the pipeline's owner.
class Target {
  public:
    virtual ~Target() = default;
    [[nodiscard]] virtual port::Task<std::expected<void, std::string>> open();
    /// Processes a prefix of `records`, which is not empty. The output may refer to their bytes.
    [[nodiscard]] virtual port::Task<std::expected<transform::Output, std::string>> deliver(
        std::span<const record::Record> records, std::int32_t partition) = 0;
    /// Fails pending and later calls. Await it before destruction.
    [[nodiscard]] virtual port::Task<void> close();
};

/// `context` and `plan` must outlive the target. `module` is empty unless the plan has one.
[[nodiscard]] std::unique_ptr<Target> make_target(Context& context, const Plan& plan,
                                                  std::string_view module);

/// Returns the JSON body of a webhook request.
[[nodiscard]] std::string webhook_body(const Plan& plan, const record::Record& record,
                                       std::int32_t partition);

}  // namespace dlog::pipelines
