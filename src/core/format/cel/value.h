/// The values of CEL, and the memory and step budget of one evaluation.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "base/decimal.h"

namespace dlog::cel {

enum class Type : std::uint8_t {
    kNull,
    kBool,
    kInt,
    kUint,
    kDouble,
    kDecimal,  ///< an extension: SQL's exact DECIMAL
    kString,
    kBytes,
    kList,
    kMap,
    kTimestamp,
    kDuration,
    kType,
    kError,  ///< Errors are values, because `false && error` is false.
};

/// The name that CEL's `type()` gives it.
[[nodiscard]] std::string_view name_of(Type type);

class Evaluation;
class Object;

/// A view, like `std::string_view`: it owns nothing, and what it refers to must outlive the
/// evaluation. Use `Evaluation::allocate` and `Evaluation::join` for temporary data.
class Value {
  public:
    enum class Form : std::uint8_t {
        kPlain,
        kObject,   ///< a map that is an `Object`
        kLenient,  ///< a number from JSON, where 2 and 2.0 are alike: it mixes with other types
    };

    Value() = default;  ///< null
    [[nodiscard]] static Value boolean(bool value) { return {Type::kBool, value ? 1U : 0U}; }
    [[nodiscard]] static Value integer(std::int64_t value) { return of(Type::kInt, value); }
    [[nodiscard]] static Value unsigned_integer(std::uint64_t value) {
        return {Type::kUint, value};
    }
    [[nodiscard]] static Value real(double value) { return of(Type::kDouble, value); }
    [[nodiscard]] static Value decimal(const Decimal& value) { return of(Type::kDecimal, &value); }
    /// `text` must be UTF-8.
    [[nodiscard]] static Value string(std::string_view text) { return view(Type::kString, text); }
    [[nodiscard]] static Value bytes(std::string_view data) { return view(Type::kBytes, data); }
    [[nodiscard]] static Value error(std::string_view text) { return view(Type::kError, text); }
    /// Returns an error outside the years 1 to 9999. `nanos` is below one second.
    [[nodiscard]] static Value timestamp(std::int64_t seconds, std::uint32_t nanos);
    [[nodiscard]] static Value timestamp_of_ms(std::int64_t ms_since_1970);
    [[nodiscard]] static Value duration(std::int64_t nanos) { return of(Type::kDuration, nanos); }
    [[nodiscard]] static Value type_value(Type type) {
        return {Type::kType, static_cast<std::uint64_t>(type)};
    }
    [[nodiscard]] static Value list(std::span<const Value> elements) {
        return of(Type::kList, elements.data(), elements.size());
    }
    /// Keys and values alternate. If a key repeats, a lookup finds the first.
    [[nodiscard]] static Value map(std::span<const Value> entries) {
        return of(Type::kMap, entries.data(), entries.size());
    }
    [[nodiscard]] static Value object(const Object& object) {
        return of(Type::kMap, &object).in(Form::kObject);
    }
    /// Validates untrusted JSON text, and returns its value or an error. Members are read on
    /// demand. Reading a repeated member is an error, because parsers disagree on its value.
    [[nodiscard]] static Value json(std::string_view text, Evaluation& evaluation);
    /// Returns a string if `data` is UTF-8, and bytes otherwise.
    [[nodiscard]] static Value string_or_bytes(std::string_view data);

    [[nodiscard]] Type type() const { return static_cast<Type>(tag_); }
    [[nodiscard]] bool is(Type type) const { return this->type() == type; }
    [[nodiscard]] bool is_error() const { return is(Type::kError); }
    [[nodiscard]] Form form() const { return static_cast<Form>(tag_ >> 8); }

    // Each accessor requires the matching type.
    [[nodiscard]] bool as_bool() const { return bits_ != 0; }
    /// Also the seconds of a timestamp, and the nanoseconds of a duration.
    [[nodiscard]] std::int64_t as_int() const { return std::bit_cast<std::int64_t>(bits_); }
    [[nodiscard]] std::uint64_t as_uint() const { return bits_; }
    [[nodiscard]] double as_double() const { return std::bit_cast<double>(bits_); }
    [[nodiscard]] const Decimal& as_decimal() const { return *pointer<Decimal>(); }
    [[nodiscard]] Type as_type() const { return static_cast<Type>(bits_); }
    [[nodiscard]] std::uint32_t nanos() const { return size(); }
    /// The content of a string or bytes, or the message of an error.
    [[nodiscard]] std::string_view text() const { return {pointer<char>(), size()}; }
    /// The elements of a list, or the keys and values of a map, in `Form::kPlain`.
    [[nodiscard]] std::span<const Value> elements() const { return {pointer<Value>(), size()}; }
    [[nodiscard]] const Object& as_object() const { return *pointer<Object>(); }

    [[nodiscard]] Value in(Form form) const {
        Value copy = *this;
        copy.tag_ = (tag_ & ~std::uint64_t{0xff00}) | static_cast<std::uint64_t>(form) << 8;
        return copy;
    }
    [[nodiscard]] static Value view(Type type, std::string_view text) {
        return of(type, text.data(), text.size());
    }

  private:
    Value(Type type, std::uint64_t bits) : bits_(bits), tag_(static_cast<std::uint64_t>(type)) {}
    template <class Bits>
    static Value of(Type type, Bits bits, std::size_t size = 0) {
        Value value(type, std::bit_cast<std::uint64_t>(bits));
        value.tag_ |= size << 32;
        return value;
    }
    template <class T>
    [[nodiscard]] const T* pointer() const {
        return std::bit_cast<const T*>(bits_);
    }

    [[nodiscard]] std::uint32_t size() const { return static_cast<std::uint32_t>(tag_ >> 32); }

    std::uint64_t bits_ = 0;
    /// The type, the form and the size. Copying a value that was written in smaller parts stalls
    /// the processor.
    std::uint64_t tag_ = 0;
};

/// A map with string keys whose values are computed on demand, such as `user` in `user.name`.
class Object {
  public:
    /// Returns false if there is no such key.
    [[nodiscard]] virtual bool find(std::string_view key, Value& found,
                                    Evaluation& evaluation) const = 0;
    /// The result of `has(object.key)`: a bool or an error.
    [[nodiscard]] virtual Value has(std::string_view key, Evaluation& evaluation) const;
    /// Returns the list of keys. Only iteration, `size` and equality need it.
    [[nodiscard]] virtual Value keys(Evaluation& evaluation) const = 0;

  protected:
    ~Object() = default;
};

/// A step is about 10 ns of work: an operator, or this many bytes scanned, copied or allocated.
inline constexpr std::size_t kBytesPerStep = 8;

/// The budget and memory of one evaluation. Put it on the stack: it uses the heap only for more
/// than 2 KiB of intermediate values. The budget bounds both time and memory.
class Evaluation {
  public:
    explicit Evaluation(std::uint64_t steps_max) : steps_max_(steps_max) {}
    Evaluation(const Evaluation&) = delete;
    Evaluation& operator=(const Evaluation&) = delete;

    /// Returns false once the budget is exceeded. The evaluation then fails, whatever follows.
    bool charge(std::uint64_t steps) { return (steps_ += steps) <= steps_max_; }
    bool charge_bytes(std::size_t bytes) { return charge(1 + bytes / kBytesPerStep); }
    [[nodiscard]] bool is_exhausted() const { return steps_ > steps_max_; }
    [[nodiscard]] std::uint64_t steps() const { return steps_; }

    /// Returns uninitialized memory that lives as long as this object. It is charged, but granted
    /// even beyond the budget, so `count` must be proportional to data that already exists.
    template <class T>
    [[nodiscard]] std::span<T> allocate(std::size_t count) {
        static_assert(std::is_trivially_destructible_v<T> && alignof(T) <= kAlignment);
        return {static_cast<T*>(allocate_bytes(count * sizeof(T))), count};
    }
    template <class T>
    [[nodiscard]] T& keep(const T& object) {
        return *std::construct_at(allocate<T>(1).data(), object);
    }
    /// Returns a concatenation that lives as long as this object.
    [[nodiscard]] std::string_view join(std::initializer_list<std::string_view> parts);

  private:
    static constexpr std::size_t kAlignment = 16;
    void* allocate_bytes(std::size_t bytes);

    std::uint64_t steps_ = 0;
    std::uint64_t steps_max_;
    alignas(kAlignment) std::byte first_block_[2048];
    std::span<std::byte> free_{first_block_};
    std::vector<std::unique_ptr<std::byte[]>> blocks_;
};

/// A growing array in the memory of an evaluation.
template <class T>
class Growing {
  public:
    void push(const T& element, Evaluation& evaluation) {
        if (size_ == memory_.size()) {
            const std::span<T> larger = evaluation.allocate<T>(size_ == 0 ? 8 : 2 * size_);
            std::uninitialized_copy(memory_.begin(), memory_.end(), larger.begin());
            memory_ = larger;
        }
        std::construct_at(&memory_[size_++], element);
    }
    [[nodiscard]] std::span<const T> all() const { return memory_.first(size_); }

  private:
    std::span<T> memory_;
    std::size_t size_ = 0;
};

/// The error of an evaluation that has exceeded its budget.
[[nodiscard]] Value exhausted();
/// Returns an error whose message ends with the start of an untrusted text.
[[nodiscard]] Value error_about(std::string_view message, std::string_view text,
                                Evaluation& evaluation);

}  // namespace dlog::cel
