#include "builtins/containment.h"

#include <algorithm>
#include <cstring>
#include <set>

#include "builtins/json_parts.h"

namespace dlog::builtins {
namespace {

/// An array is searched for so many scalars, and then its scalars are put in a set.
constexpr std::size_t kLinearSearchesMax = 4;
constexpr std::size_t kSearchedScalarsMax = 4;

/// Returns a prefix that is the same for equal scalars. Normalized text differs only in the
/// trailing zeros of a fraction.
std::string_view canonical_scalar(std::string_view scalar) {
    if (kind_of(scalar) != JsonKind::kNumber || !scalar.contains('.')) return scalar;
    scalar = scalar.substr(0, scalar.find_last_not_of('0') + 1);
    return scalar.substr(0, scalar.size() - (scalar.ends_with('.') ? 1 : 0));
}

bool contains_alike(std::string_view whole, std::string_view part);

bool has_containing_element(std::string_view array, std::string_view part) {
    for (JsonChildren elements(array); const auto element = elements.next();)
        if (contains_alike(element->value, part)) return true;
    return false;
}

bool contains_elements(std::string_view whole, std::string_view part) {
    std::set<std::string_view> scalars;
    std::size_t searches = 0;
    for (JsonChildren wanted(part); const auto child = wanted.next();) {
        if (!is_scalar(kind_of(child->value)) || ++searches <= kLinearSearchesMax) {
            if (!has_containing_element(whole, child->value)) return false;
            continue;
        }
        if (scalars.empty())
            for (JsonChildren elements(whole); const auto element = elements.next();)
                if (is_scalar(kind_of(element->value)))
                    scalars.insert(canonical_scalar(element->value));
        if (!scalars.contains(canonical_scalar(child->value))) return false;
    }
    return true;
}

/// Implements `@>` for values of the same JSON type. Only at the top level can an array contain a
/// scalar, as in `[1] @> 1`.
bool contains_alike(std::string_view whole, std::string_view part) {
    const JsonKind kind = kind_of(part);
    if (kind_of(whole) != kind) return false;
    if (is_scalar(kind)) return canonical_scalar(whole) == canonical_scalar(part);
    if (kind == JsonKind::kArray) return contains_elements(whole, part);
    // Both objects have their keys in the same order.
    JsonChildren members(whole);
    for (JsonChildren wanted(part); const auto child = wanted.next();) {
        auto member = members.next();
        while (member && member->key != child->key) member = members.next();
        if (!member || !contains_alike(member->value, child->value)) return false;
    }
    return true;
}

}  // namespace

bool contains(std::string_view whole, std::string_view part) {
    if (kind_of(whole) == JsonKind::kArray && is_scalar(kind_of(part)))
        return has_containing_element(whole, part);
    return contains_alike(whole, part);
}

ContainedValue::ContainedValue(std::string_view part) : part_(part) {
    add_scalars(part);
}

void ContainedValue::add_scalars(std::string_view part) {
    if (is_scalar(kind_of(part))) return scalars_.push_back(canonical_scalar(part));
    JsonChildren children(part);
    for (auto child = children.next(); child && scalars_.size() < kSearchedScalarsMax;
         child = children.next())
        add_scalars(child->value);
}

bool ContainedValue::is_in(std::string_view whole) const {
    const auto occurs = [&](std::string_view scalar) {
        return memmem(whole.data(), whole.size(), scalar.data(), scalar.size()) != nullptr;
    };
    return std::ranges::all_of(scalars_, occurs) && contains(whole, part_);
}

void KeyPaths::add(std::string_view jsonb) {
    for (JsonChildren children(jsonb); const auto child = children.next();) {
        if (child->key.empty()) {
            add(child->value);
            continue;
        }
        auto member = std::ranges::lower_bound(members_, child->key, std::less(), &KeyPaths::key_);
        if (member == members_.end() || member->key_ != child->key) {
            member = members_.emplace(member);
            member->key_ = child->key;
        }
        member->add(child->value);
    }
}

std::string KeyPaths::text() const {
    std::string json = "{";
    for (const KeyPaths& member : members_)
        json.append(json.size() > 1 ? ", " : "").append(member.key_ + ": ").append(member.text());
    return json + '}';
}

void KeyPaths::project(std::string_view jsonb, std::string& to) const {
    if (is_scalar(kind_of(jsonb))) {
        to += jsonb;
        return;
    }
    to += jsonb.front();
    const std::size_t start = to.size();
    for (JsonChildren children(jsonb); const auto child = children.next();) {
        const KeyPaths* paths = this;
        if (!child->key.empty()) {
            const auto member =
                std::ranges::lower_bound(members_, child->key, std::less(), &KeyPaths::key_);
            if (member == members_.end() || member->key_ != child->key) continue;
            paths = &*member;
        }
        if (to.size() > start) to += ", ";
        if (!child->key.empty()) to.append(child->key).append(": ");
        paths->project(child->value, to);
    }
    to += jsonb.back();
}

}  // namespace dlog::builtins
