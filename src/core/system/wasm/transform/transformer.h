/// The node's interface to one WebAssembly function.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "port/ports.h"
#include "port/task.h"
#include "record/reader.h"
#include "subprocess/subprocess.h"
#include "wasm/limits.h"

namespace dlog::transform {

struct Definition {
    std::string name;
    Buffer module;
    std::vector<std::string> environment;  ///< each is NAME=VALUE
    std::string input;
    /// The topics that the module may write to. The first is its default.
    std::vector<std::string> outputs;
    /// If set, this is a scalar SQL function, and only `Transformer::load` may be called.
    std::string signature = {};
    wasm::Limits limits = {};

    [[nodiscard]] bool is_trial() const { return name.empty() && !signature.empty(); }
};

/// Returns a definition for which `Transformer::load` only compiles the module, within the limits
/// of an SQL function.
[[nodiscard]] inline Definition trial_compilation(Buffer module) {
    Definition definition;
    definition.module = std::move(module);
    definition.signature = "() RETURNS integer";
    return definition;
}

/// The records of one call, copied.
class Input {
  public:
    void add(const record::Record& record);
    [[nodiscard]] std::size_t count() const { return count_; }
    [[nodiscard]] ByteView bytes() const { return as_bytes(bytes_); }

  private:
    std::string bytes_;
    std::size_t count_ = 0;
};

struct OutputRecord {
    std::uint32_t output = 0;  ///< an index in `Definition::outputs`
    /// It has the offset and the timestamp of the input record that caused it.
    record::Record record;
};

struct LogLine {
    bool is_error = false;  ///< It was written to stderr, not stdout.
    std::string text;       ///< printable UTF-8, without the newline
};

struct Output {
    /// The number of leading input records that were transformed. A call stops early after much
    /// output or fuel, so call again with the rest. It is 0 only with a `failure`.
    std::size_t consumed = 0;
    /// The output of exactly those records, in order.
    std::vector<OutputRecord> records;
    std::vector<LogLine> logs;
    /// Why the module failed on the record after them: a trap, or a limit. The next call gets a new
    /// instance.
    std::optional<std::string> failure;
    std::uint64_t fuel = 0;
    Buffer bytes;  ///< owns the bytes of `records`
};

/// Errors are messages for the user, without a final period.
class Transformer {
  public:
    virtual ~Transformer() = default;
    /// Checks that the module compiles, has the right interface and starts. `transform` does this
    /// by itself when necessary.
    [[nodiscard]] virtual port::Task<std::expected<void, std::string>> load() = 0;
    /// `input` must not be empty. Fails if the module cannot be loaded or its process is lost.
    [[nodiscard]] virtual port::Task<std::expected<Output, std::string>> transform(Input input) = 0;
    /// Fails pending and later calls. Await it before destruction.
    [[nodiscard]] virtual port::Task<void> stop() = 0;
};

/// Runs the function in a `dlog-functions` process of its own, which starts at the first call and
/// stops when idle. The result belongs to the core of `here`, and `first` is core 0, which owns
/// child processes.
[[nodiscard]] std::unique_ptr<Transformer> make_transformer(port::Ports here, port::Ports first,
                                                            subprocess::Launcher launcher,
                                                            Definition definition);

}  // namespace dlog::transform
