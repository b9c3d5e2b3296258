#include "wasm/scalar.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/text.h"

namespace dlog::wasm {

namespace {

/// A text or bytea result is its address in the upper half, and its size in the lower.
constexpr std::uint64_t kNullBytes = ~std::uint64_t{0};

bool is_in_memory(SqlType type) {
    return type == SqlType::kText || type == SqlType::kBytea;
}

std::string_view number_type_of(SqlType type) {
    if (type == SqlType::kBoolean || type == SqlType::kInteger) return "i32";
    if (type == SqlType::kReal) return "f32";
    return type == SqlType::kDouble ? "f64" : "i64";
}

std::string export_type_of(const Signature& signature) {
    std::string text = "(";
    for (const SqlType type : signature.arguments) {
        if (text.size() > 1) text += ", ";
        text += is_in_memory(type) ? "i32, i32" : number_type_of(type);
    }
    return text + ") -> (" + std::string(number_type_of(signature.result)) + ')';
}

}  // namespace

Result<void> check_scalar_size(std::size_t module_bytes) {
    if (module_bytes <= std::size_t{8} << 20) return {};
    return std::unexpected("the module of an SQL function can have at most 8 MiB: strip it");
}

Result<Scalar> Scalar::create(const Module& module, std::string_view name, Signature signature,
                              System system, const Limits& limits) {
    Scalar scalar;
    DLOG_TRY_ASSIGN(scalar.instance_, Instance::create(module, limits, std::move(system)));
    Instance& instance = *scalar.instance_;
    DLOG_TRY_ASSIGN(scalar.function_, instance.find(name, export_type_of(signature)));
    if (std::ranges::any_of(signature.arguments, is_in_memory)) {
        DLOG_TRY_ASSIGN(scalar.buffer_, instance.find("dlog_buffer", "(i32) -> (i32)"));
    }
    // WASI's convention for libraries.
    if (instance.has_export("_initialize")) {
        DLOG_TRY_ASSIGN(const Export initialize, instance.find("_initialize", "() -> ()"));
        Value unused{};
        DLOG_TRY(instance.call(initialize, {&unused, 1}));
    }
    scalar.values_.resize(2 * signature.arguments.size() + 1);
    scalar.signature_ = std::move(signature);
    return scalar;
}

/// Copies all text and bytea arguments into one buffer of the module, so nothing has to be freed.
Result<void> Scalar::pass(std::span<const Cell> arguments) {
    DLOG_ASSERT(arguments.size() == signature_.arguments.size(), arguments.size());
    std::uint64_t size = 0;
    for (const Cell& argument : arguments) size += argument.bytes.size();
    Value address{};
    MutableBytes buffer;
    if (std::ranges::any_of(signature_.arguments, is_in_memory)) {
        if (size > INT32_MAX) return std::unexpected("the arguments are too large for a module");
        address.i32 = static_cast<std::uint32_t>(size);
        DLOG_TRY(instance_->call(buffer_, {&address, 1}));
        DLOG_TRY_ASSIGN(buffer, instance_->memory(address.i32, size));
    }
    auto next = values_.begin();
    for (std::size_t i = 0; i < arguments.size(); ++i) {
        if (!is_in_memory(signature_.arguments[i])) {
            *next++ = arguments[i].number;
            continue;
        }
        const std::string_view bytes = arguments[i].bytes;
        std::ranges::copy(as_bytes(bytes), buffer.begin());
        buffer = buffer.subspan(bytes.size());
        const auto length = static_cast<std::uint32_t>(bytes.size());
        *next++ = address;
        *next++ = {.i32 = length};
        address.i32 += length;
    }
    return {};
}

Result<Cell> Scalar::call(std::span<const Cell> arguments) {
    instance_->refuel();
    instance_->system().error.clear();
    DLOG_TRY(pass(arguments));
    DLOG_TRY(instance_->call(function_, values_));
    const Value result = values_.front();
    if (!is_in_memory(signature_.result)) return Cell{.number = result};
    if (result.i64 == kNullBytes) return Cell{.is_null = true};
    DLOG_TRY_ASSIGN(const ByteView bytes,
                    instance_->memory(result.i64 >> 32U, result.i64 & UINT32_MAX));
    const std::string_view text = as_text(bytes);
    if (signature_.result == SqlType::kText && !is_utf8(text)) {
        return std::unexpected("the module returned text that is not UTF-8");
    }
    return Cell{.bytes = text};
}

}  // namespace dlog::wasm
