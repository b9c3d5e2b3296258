#include "wasm/instance.h"

#include <algorithm>
#include <array>
#include <deque>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "base/trim.h"
#include "wasm/wasi.h"
#include "wasm/wasmtime.h"

namespace dlog::wasm {

namespace {

using c::api;

constexpr std::string_view kMagic("\0asm", 4);
/// The cost of calling a host function, which takes as long as this many instructions.
constexpr std::uint64_t kHostCallFuel = 100;
constexpr std::int64_t kTableElementsMax = 100'000;
constexpr std::int64_t kTablesMax = 4;
constexpr std::size_t kQuotedBytesMax = 300;

/// Names and wasmtime's messages may contain anything that the module's author chose.
std::string quoted_text(std::string_view text) {
    return printable(text.substr(0, kQuotedBytesMax));
}

std::string_view view_of(const c::Text* text) {
    return {text->data, text->size};
}

std::string take_text(c::Text& text) {
    std::string copy(view_of(&text));
    api.wasm_byte_vec_delete(&text);
    return copy;
}

/// Frees the error or else the trap, and returns its root cause, which is its last line.
std::string take_cause(c::Handle error, c::Handle trap = nullptr) {
    c::Text message;
    if (error != nullptr) {
        api.wasmtime_error_message(error, &message);
        api.wasmtime_error_delete(error);
    } else {
        api.wasm_trap_message(trap, &message);
        api.wasm_trap_delete(trap);
    }
    std::string text = take_text(message);
    std::erase(text, '\0');
    std::string_view line = trim(text);
    line = trim(line.substr(line.rfind('\n') + 1));
    // Several causes are numbered.
    if (line.size() > 3 && line.substr(1, 2) == ": ") line.remove_prefix(3);
    if (line.starts_with("wasm trap: ")) line.remove_prefix(line.find(':') + 2);
    return quoted_text(line);
}

std::string types_text(const c::Handles* types) {
    constexpr std::array kNames = {"i32", "i64", "f32", "f64", "v128", "ref"};
    std::string text = "(";
    for (const c::Handle type : std::span(types->data, types->size)) {
        // Not wasm_valtype_kind, which aborts the process for v128.
        c::ValueType described;
        api.wasmtime_valtype_new(type, &described);
        if (text.size() > 1) text += ", ";
        text += kNames.at(described.kind);
    }
    return text + ')';
}

std::string function_type_text(c::Handle type) {
    return types_text(api.wasm_functype_params(type)) + " -> " +
           types_text(api.wasm_functype_results(type));
}

c::Handle function_type_of(c::Handle import) {
    return api.wasm_externtype_as_functype_const(api.wasm_importtype_type(import));
}

}  // namespace

Result<std::string> assemble(std::string_view text) {
    DLOG_TRY(c::engine());
    c::Text bytes;
    const c::Handle error = api.wasmtime_wat2wasm(text.data(), text.size(), &bytes);
    if (error == nullptr) return take_text(bytes);
    api.wasmtime_error_message(error, &bytes);
    api.wasmtime_error_delete(error);
    return std::unexpected(take_text(bytes));
}

Result<Module> Module::compile(ByteView bytes) {
    DLOG_TRY_ASSIGN(const c::Handle engine, c::engine());
    if (!as_text(bytes).starts_with(kMagic)) {
        return std::unexpected("the file is not a WebAssembly module: compile it for wasip1");
    }
    c::Handle handle = nullptr;
    if (const c::Handle error =
            api.wasmtime_module_new(engine, bytes.data(), bytes.size(), &handle)) {
        return std::unexpected("the module is invalid: " + take_cause(error));
    }
    Module module;
    module.handle_ = std::shared_ptr<void>(handle, api.wasmtime_module_delete);
    return module;
}

struct Instance::State {
    struct Binding {
        Instance* instance;
        const HostFunction* function;
    };

    /// An exception must not unwind through the module's frames.
    static c::Handle dispatch(void* environment, c::Handle, Value* values, std::size_t) noexcept {
        const auto [instance, function] = *static_cast<const Binding*>(environment);
        instance->locate_memory();
        Result<void> result = instance->charge(kHostCallFuel);
        if (result) result = function->run(*instance, values);
        if (result) return nullptr;
        instance->state_->host_error = std::move(result).error();
        return api.wasmtime_trap_new("host", 4);
    }

    [[nodiscard]] std::optional<c::Extern> find(std::string_view name, std::uint8_t kind) const {
        c::Extern item;
        const bool is_found =
            api.wasmtime_instance_export_get(context, &id, name.data(), name.size(), &item);
        return is_found && item.kind == kind ? std::optional(item) : std::nullopt;
    }

    c::Handle store = nullptr;
    c::Handle context = nullptr;
    c::InstanceId id;
    std::optional<c::Extern> memory;
    std::vector<HostFunction> functions;
    std::deque<Binding> bindings;
    std::optional<std::string> host_error;
};

Instance::Instance(const Limits& limits, System system)
    : limits_(limits), system_(std::move(system)), state_(std::make_unique<State>()) {
    state_->store = api.wasmtime_store_new(*c::engine(), nullptr, nullptr);
    state_->context = api.wasmtime_store_context(state_->store);
    api.wasmtime_store_limiter(state_->store, static_cast<std::int64_t>(limits.memory_bytes),
                               kTableElementsMax, /*instances=*/1, kTablesMax, /*memories=*/1);
    refuel();
}

Instance::~Instance() {
    api.wasmtime_store_delete(state_->store);
}

Result<std::unique_ptr<Instance>> Instance::create(const Module& module, const Limits& limits,
                                                   System system,
                                                   std::vector<HostFunction> functions) {
    std::unique_ptr<Instance> instance(new Instance(limits, std::move(system)));
    instance->state_->functions = std::move(functions);
    DLOG_TRY(instance->link(module));
    return instance;
}

Result<const HostFunction*> Instance::resolve(c::Handle import) {
    const std::string_view module = view_of(api.wasm_importtype_module(import));
    const std::string_view name = view_of(api.wasm_importtype_name(import));
    const std::string start = "the module imports " + quoted_text(module) + '.' + quoted_text(name);
    const auto unknown = std::unexpected(start + ", which DLog does not provide");
    if (function_type_of(import) == nullptr) return unknown;
    const std::string type = function_type_text(function_type_of(import));
    for (const auto functions : {std::span(std::as_const(state_->functions)), wasi_functions()}) {
        for (const HostFunction& function : functions) {
            if (function.module != module || function.name != name) continue;
            if (function.type == type) return &function;
            return std::unexpected(start + " as " + quoted_text(type) + ", but its type is " +
                                   std::string(function.type));
        }
    }
    // Standard libraries import many functions that a module never calls.
    if (module == kWasi && type.ends_with("-> (i32)")) return &unsupported_wasi_function();
    return unknown;
}

Result<void> Instance::link(const Module& module) {
    c::Handles imports;
    api.wasmtime_module_imports(module.handle_.get(), &imports);
    const std::unique_ptr<c::Handles, void (*)(c::Handles*)> owner(&imports,
                                                                   api.wasm_importtype_vec_delete);
    std::vector<c::Extern> items;
    for (const c::Handle import : std::span(imports.data, imports.size)) {
        DLOG_TRY_ASSIGN(const HostFunction* const function, resolve(import));
        state_->bindings.push_back({this, function});
        api.wasmtime_func_new_unchecked(state_->context, function_type_of(import), State::dispatch,
                                        &state_->bindings.back(), nullptr, items.emplace_back().of);
    }
    c::Handle trap = nullptr;
    const c::Handle error = api.wasmtime_instance_new(
        state_->context, module.handle_.get(), items.data(), items.size(), &state_->id, &trap);
    DLOG_TRY(outcome(error, trap));
    state_->memory = state_->find("memory", c::Extern::kMemory);
    locate_memory();
    return {};
}

bool Instance::has_export(std::string_view name) const {
    return state_->find(name, c::Extern::kFunction).has_value();
}

Result<Export> Instance::find(std::string_view name, std::string_view type) const {
    const std::optional<c::Extern> item = state_->find(name, c::Extern::kFunction);
    const std::string wanted = quoted_text(name) + std::string(type);
    if (!item) return std::unexpected("the module must export the function " + wanted);
    const c::Handle handle = api.wasmtime_func_type(state_->context, item->of);
    const std::string actual = function_type_text(handle);
    api.wasm_functype_delete(handle);
    if (actual != type) {
        return std::unexpected("the module must export " + wanted + ", but its type is " +
                               quoted_text(actual));
    }
    Export found;
    std::ranges::copy(item->of, found.id);
    return found;
}

Result<void> Instance::call(const Export& function, std::span<Value> values) {
    c::Handle trap = nullptr;
    const c::Handle error = api.wasmtime_func_call_unchecked(state_->context, function.id,
                                                             values.data(), values.size(), &trap);
    locate_memory();
    return outcome(error, trap);
}

Result<void> Instance::outcome(c::Handle error, c::Handle trap) {
    if (error == nullptr && trap == nullptr) return {};
    const std::string cause = take_cause(error, trap);
    if (state_->host_error) return std::unexpected(*std::exchange(state_->host_error, {}));
    if (cause.starts_with("all fuel consumed")) return std::unexpected(fuel_error());
    std::string message = "the module failed: " + cause;
    // wasmtime does not report a denied memory.grow, so look for its usual consequences.
    if (cause.contains("memory") || system_.error.contains("memory") ||
        memory_.size() > limits_.memory_bytes / 2) {
        message +=
            " (its memory is limited to " + std::to_string(limits_.memory_bytes >> 20) + " MiB)";
    }
    return std::unexpected(message);
}

void Instance::locate_memory() {
    if (!state_->memory) return;
    memory_ = {api.wasmtime_memory_data(state_->context, state_->memory->of),
               api.wasmtime_memory_data_size(state_->context, state_->memory->of)};
}

Result<MutableBytes> Instance::memory(std::uint64_t address, std::uint64_t size) const {
    if (address <= memory_.size() && size <= memory_.size() - address) [[likely]] {
        return memory_.subspan(address, size);
    }
    return std::unexpected(state_->memory ? "the module passed a pointer outside its memory"
                                          : "the module must export its memory as \"memory\"");
}

std::uint64_t Instance::fuel() const {
    std::uint64_t left = 0;
    const c::Handle error = api.wasmtime_context_get_fuel(state_->context, &left);
    DLOG_ASSERT(error == nullptr);
    return left;
}

std::uint64_t Instance::refuel() {
    const std::uint64_t used = limits_.fuel - fuel();
    api.wasmtime_context_set_fuel(state_->context, limits_.fuel);
    return used;
}

Result<void> Instance::charge(std::uint64_t amount) {
    const std::uint64_t left = fuel();
    if (amount > left) return std::unexpected(fuel_error());
    api.wasmtime_context_set_fuel(state_->context, left - amount);
    return {};
}

std::string Instance::fuel_error() const {
    return "the module ran out of fuel after " + std::to_string(limits_.fuel) +
           " instructions: check it for an endless loop";
}

}  // namespace dlog::wasm
