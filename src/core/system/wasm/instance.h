/// Compiled WebAssembly modules and their instances.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "wasm/limits.h"

namespace dlog::wasm {

/// The error is a printable message for the user, without a final period.
template <class T>
using Result = std::expected<T, std::string>;

/// An argument or a result. It has the layout of `wasmtime_val_raw_t`.
union Value {
    std::uint8_t bytes[16];
    std::uint32_t i32;
    std::uint64_t i64;
    float f32;
    double f64;
};

/// Translates the text format to the binary format.
[[nodiscard]] Result<std::string> assemble(std::string_view text);

/// Thread-safe. Copies share the native code.
class Module {
  public:
    /// Takes about a second per megabyte, and cannot be interrupted.
    [[nodiscard]] static Result<Module> compile(ByteView bytes);

  private:
    friend class Instance;
    std::shared_ptr<void> handle_;
};

class Instance;

/// A function that a module may import.
struct HostFunction {
    std::string_view module;
    std::string_view name;
    std::string_view type;  ///< such as "(i32, i64) -> (i32)"
    /// Gets the arguments, and overwrites the first with the result. An error traps.
    std::function<Result<void>(Instance& instance, Value* values)> run;
};

/// A function that a module exports. It is valid only with its instance.
struct Export {
    std::uint64_t id[3] = {};
};

/// The outside world as WASI shows it to a module.
struct System {
    /// The limit for each of `out` and `error`. Further bytes are only counted.
    static constexpr std::size_t kTextBytesMax = 16 << 10;

    std::vector<std::string> arguments;
    std::vector<std::string> environment;
    std::uint64_t wall_ns = 0;
    /// It advances only when it is read and when the module sleeps. 0 would make Go panic.
    std::uint64_t monotonic_ns = 1;
    std::string out = {};
    std::string error = {};
    std::size_t dropped_bytes = 0;
};

/// Used by one thread at a time.
class Instance {
  public:
    /// The module may import `functions` and WASI preview 1. The instance starts with full fuel.
    [[nodiscard]] static Result<std::unique_ptr<Instance>> create(
        const Module& module, const Limits& limits, System system,
        std::vector<HostFunction> functions = {});
    ~Instance();

    [[nodiscard]] bool has_export(std::string_view name) const;
    /// Fails unless the function has this type, in the format of `HostFunction::type`.
    [[nodiscard]] Result<Export> find(std::string_view name, std::string_view type) const;
    /// `values` has the arguments, and space for the results, which replace them.
    [[nodiscard]] Result<void> call(const Export& function, std::span<Value> values);

    /// Returns a range of linear memory, which is valid until the module runs again.
    [[nodiscard]] Result<MutableBytes> memory(std::uint64_t address, std::uint64_t size) const;
    template <class T>
    [[nodiscard]] Result<void> store(std::uint64_t address, T number) const {
        DLOG_TRY_ASSIGN(const MutableBytes place, memory(address, sizeof(T)));
        store_little_endian(place.data(), number);
        return {};
    }
    [[nodiscard]] std::size_t memory_bytes() const { return memory_.size(); }

    /// Restores the full fuel, and returns the amount that was used.
    std::uint64_t refuel();
    /// Pays for a host function's work. Fails if the fuel runs out.
    [[nodiscard]] Result<void> charge(std::uint64_t fuel);
    [[nodiscard]] System& system() { return system_; }

  private:
    struct State;
    Instance(const Limits& limits, System system);
    Result<void> link(const Module& module);
    Result<const HostFunction*> resolve(void* import);
    /// The memory may have grown whenever the module has run.
    void locate_memory();
    [[nodiscard]] std::uint64_t fuel() const;
    [[nodiscard]] std::string fuel_error() const;
    Result<void> outcome(void* error, void* trap);

    const Limits limits_;
    System system_;
    const std::unique_ptr<State> state_;
    MutableBytes memory_;
};

}  // namespace dlog::wasm
