/// JSON values, and the conversion of C++ values to and from JSON. Part of <dlog/actor.h>.
///
/// | C++ | JSON | column |
/// | bool | boolean | BOOLEAN |
/// | an integer type | number without a fraction or an exponent | BIGINT |
/// | double | number | DOUBLE |
/// | std::string | string | TEXT |
/// | dlog::TimePoint, std::chrono::sys_time<D> | RFC 3339 string with an offset | TIMESTAMPTZ |
/// | std::optional<T> | null, a missing member, or T | as T |
/// | std::vector<T>, std::array<T, N> | array | JSON |
/// | a map with string keys, a plain struct; Json | object; any | JSON |
///
/// A value that does not fit is an error: it is never truncated, and a struct's member may be
/// missing only if it is a std::optional or a Json. Unknown members are ignored.
#pragma once

#include <array>
#include <concepts>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "dlog/query/fields.h"
#include "dlog/result.h"
#include "dlog/time.h"

namespace dlog {

namespace sdk {
struct JsonAccess;
}

/// Any JSON value, held as compact text, so numbers keep all their digits. The default is null.
class Json {
  public:
    Json() = default;
    /// Fails with kBadRequest unless `text` is JSON that is at most 200 levels deep.
    [[nodiscard]] static Result<Json> parse(std::string_view text);
    /// Fails with kBadRequest for a double that is not finite, or a string that is not UTF-8.
    template <class T>
    [[nodiscard]] static Result<Json> from(const T& value);
    /// Fails with kBadRequest if the value does not fit `T`. The error names the member.
    template <class T>
    [[nodiscard]] Result<T> as() const;

    [[nodiscard]] const std::string& text() const { return text_; }
    [[nodiscard]] bool is_null() const { return text_ == "null"; }
    /// Returns an object's member, or null if there is none.
    [[nodiscard]] Json operator[](std::string_view name) const;
    /// Sets an object's member. Any other value first becomes an empty object.
    void set(std::string_view name, const Json& value);
    /// Removes an object's member, if it exists.
    void erase(std::string_view name);
    /// Compares the text, so the order of members matters.
    friend bool operator==(const Json&, const Json&) = default;

  private:
    friend struct sdk::JsonAccess;
    std::string text_ = "null";
};

namespace sdk {

struct JsonAccess {
    /// `text` must be compact JSON.
    [[nodiscard]] static Json trusted(std::string text) {
        Json json;
        json.text_ = std::move(text);
        return json;
    }
};

/// Appends JSON to `text`, and keeps the first `problem`.
struct JsonWriter {
    std::string text;
    std::string problem;

    void integer(std::int64_t value);
    void number(double value);
    void string(std::string_view value);
    void time(std::int64_t units, std::int64_t us_per_unit);
    /// Starts an element or a member, with a comma unless it is the first.
    void element();
    void member(std::string_view name);
};

/// Each function takes compact JSON, and returns false after it has set `problem`.
struct JsonReader {
    using Children = std::vector<std::pair<std::string, std::string_view>>;
    std::string problem;

    bool boolean(std::string_view json, bool& value);
    bool integer(std::string_view json, std::int64_t least, std::int64_t most, std::int64_t& value);
    bool number(std::string_view json, double& value);
    bool string(std::string_view json, std::string& value);
    bool time(std::string_view json, std::int64_t us_per_unit, std::int64_t& units);
    /// `bracket` is '[' or '{'.
    bool children(std::string_view json, char bracket, Children& found);
    /// Prefixes `problem` with a member's name, and returns false.
    bool within(std::string_view name);
    /// Returns the last member with this name, or "null".
    [[nodiscard]] static std::string_view find(const Children& members, std::string_view name);
};

[[nodiscard]] Error json_error(std::string_view problem);

template <class T>
concept JsonOptional = std::same_as<T, std::optional<typename T::value_type>>;
template <class T>
concept JsonArray = std::same_as<T, std::vector<typename T::value_type>>;
template <class T>
concept JsonFixedArray =
    std::same_as<T, std::array<typename T::value_type, std::tuple_size<T>::value>>;
template <class T>
concept JsonMap =
    std::same_as<typename T::key_type, std::string> && requires { typename T::mapped_type; };
template <class T>
concept JsonSystemTime = requires(const T& time) { T::clock::to_time_t(time); };

template <JsonSystemTime T>
constexpr std::int64_t us_per_unit() {
    static_assert(1'000'000 % T::period::den == 0 && std::integral<typename T::rep>,
                  "dlog: timestamps have microseconds; use sys_time<std::chrono::microseconds>");
    return T::period::num * (1'000'000 / T::period::den);
}

/// Calls `visit(name, field)` for each field, until it returns false.
template <class Struct, class Visit>
bool visit_fields(Struct& object, Visit visit) {
    using Plain = std::remove_const_t<Struct>;
    static_assert(std::is_class_v<Plain> && std::is_aggregate_v<Plain>,
                  "dlog: this type has no JSON form; use bool, an integer, double, std::string, "
                  "TimePoint, Json, a plain struct, or an optional, vector or map of these");
    if constexpr (std::is_empty_v<Plain> || !std::is_aggregate_v<Plain>) {
        return true;
    } else {
        std::size_t index = 0;
        return std::apply(
            [&](auto&... fields) { return (visit(kFieldNames<Plain>[index++], fields) && ...); },
            tie_fields(object));
    }
}

template <class T>
void write_json(JsonWriter& out, const T& value) {
    if constexpr (std::same_as<T, Json>) {
        out.text += value.text();
    } else if constexpr (std::same_as<T, bool>) {
        out.text += value ? "true" : "false";
    } else if constexpr (std::integral<T>) {
        if (!std::in_range<std::int64_t>(value)) out.problem = "an integer exceeds 63 bits";
        out.integer(static_cast<std::int64_t>(value));
    } else if constexpr (std::same_as<T, double>) {
        out.number(value);
    } else if constexpr (std::convertible_to<const T&, std::string_view>) {
        out.string(value);
    } else if constexpr (std::same_as<T, TimePoint>) {
        out.time(value.ms, 1000);
    } else if constexpr (JsonSystemTime<T>) {
        out.time(value.time_since_epoch().count(), us_per_unit<T>());
    } else if constexpr (JsonOptional<T>) {
        value ? write_json(out, *value) : write_json(out, Json());
    } else if constexpr (JsonArray<T> || JsonFixedArray<T>) {
        out.text += '[';
        for (const typename T::value_type& each : value) out.element(), write_json(out, each);
        out.text += ']';
    } else if constexpr (JsonMap<T>) {
        out.text += '{';
        for (const auto& [name, each] : value) out.member(name), write_json(out, each);
        out.text += '}';
    } else {
        out.text += '{';
        visit_fields(value, [&](std::string_view name, const auto& field) {
            if (!out.problem.empty()) return false;
            out.member(name);
            write_json(out, field);
            if (!out.problem.empty()) out.problem = std::string(name) + ": " + out.problem;
            return true;
        });
        out.text += '}';
    }
}

template <class T>
bool read_json(JsonReader& in, std::string_view json, T& value) {
    JsonReader::Children children;
    std::int64_t number = 0;
    if constexpr (std::same_as<T, Json>) {
        return value = JsonAccess::trusted(std::string(json)), true;
    } else if constexpr (std::same_as<T, bool>) {
        return in.boolean(json, value);
    } else if constexpr (std::integral<T>) {
        using Widest = std::conditional_t<sizeof(T) == 8, std::int64_t, T>;
        const bool fits = in.integer(json, std::numeric_limits<T>::min(),
                                     std::numeric_limits<Widest>::max(), number);
        return value = static_cast<T>(number), fits;
    } else if constexpr (std::same_as<T, double>) {
        return in.number(json, value);
    } else if constexpr (std::same_as<T, std::string>) {
        return in.string(json, value);
    } else if constexpr (std::same_as<T, TimePoint>) {
        return in.time(json, 1000, value.ms);
    } else if constexpr (JsonSystemTime<T>) {
        const bool fits = in.time(json, us_per_unit<T>(), number);
        return value = T(typename T::duration(number)), fits;
    } else if constexpr (JsonOptional<T>) {
        value.reset();
        return json == "null" || read_json(in, json, value.emplace(typename T::value_type{}));
    } else if constexpr (JsonArray<T>) {
        value.clear();
        if (!in.children(json, '[', children)) return false;
        for (const auto& child : children) {
            typename T::value_type each{};
            if (!read_json(in, child.second, each)) return false;
            value.push_back(std::move(each));
        }
        return true;
    } else if constexpr (JsonFixedArray<T>) {
        if (!in.children(json, '[', children)) return false;
        if (children.size() != value.size())
            return in.problem = "expected an array of size " + std::to_string(value.size()), false;
        for (std::size_t i = 0; i < value.size(); ++i) {
            if (!read_json(in, children[i].second, value[i])) return false;
        }
        return true;
    } else if constexpr (JsonMap<T>) {
        value.clear();
        if (!in.children(json, '{', children)) return false;
        for (const auto& [name, each] : children) {
            if (!read_json(in, each, value[name])) return in.within(name);
        }
        return true;
    } else {
        return in.children(json, '{', children) &&
               visit_fields(value, [&](std::string_view name, auto& field) {
                   return read_json(in, JsonReader::find(children, name), field) || in.within(name);
               });
    }
}

}  // namespace sdk

template <class T>
Result<Json> Json::from(const T& value) {
    sdk::JsonWriter out;
    sdk::write_json(out, value);
    if (!out.problem.empty()) return std::unexpected(sdk::json_error(out.problem));
    return sdk::JsonAccess::trusted(std::move(out.text));
}

template <class T>
Result<T> Json::as() const {
    sdk::JsonReader in;
    T value{};
    if (!sdk::read_json(in, text_, value)) return std::unexpected(sdk::json_error(in.problem));
    return value;
}

}  // namespace dlog
