/// Calls a scalar SQL function of a module. docs/guides/sql/webassembly-functions.md describes the
/// calling convention.
#pragma once

#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "wasm/instance.h"
#include "wasm/signature.h"

namespace dlog::wasm {

/// The limit is lower than for a transform, because the sessions of an SQL engine share its
/// compiler and its memory.
[[nodiscard]] Result<void> check_scalar_size(std::size_t module_bytes);

/// An SQL value. A boolean is an `i32`, and text and bytea use `bytes`.
struct Cell {
    Value number = {};
    std::string_view bytes = {};
    bool is_null = false;
};

/// One instance of the function, whose memory persists between calls.
class Scalar {
  public:
    /// Checks the module's exports against the signature, and initializes it.
    [[nodiscard]] static Result<Scalar> create(const Module& module, std::string_view name,
                                               Signature signature, System system,
                                               const Limits& limits = {});

    /// No argument may be NULL. The result's bytes are valid until the next call.
    [[nodiscard]] Result<Cell> call(std::span<const Cell> arguments);
    [[nodiscard]] Instance& instance() const { return *instance_; }

  private:
    Result<void> pass(std::span<const Cell> arguments);

    Signature signature_;
    std::unique_ptr<Instance> instance_;
    Export function_;
    Export buffer_;
    std::vector<Value> values_;
};

}  // namespace dlog::wasm
