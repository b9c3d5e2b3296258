/// What a topic is: its settings, and its descriptor. Kafka's API shows both as settings.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "metadata/config_definition.h"
#include "schema/descriptor.h"

namespace dlog::metadata {

/// A view, which must not outlive what it refers to.
struct TopicSpec {
    /// The settings that were set on the topic itself, and that are not part of the descriptor.
    const ConfigMap& configs;
    const schema::Descriptor& descriptor;

    /// Returns a setting of either kind as Kafka's API shows it, if the topic itself sets it.
    [[nodiscard]] std::optional<std::string> find(std::string_view name) const;
    /// Returns all such settings.
    [[nodiscard]] ConfigMap settings() const;
};

/// A specification that a request is creating or changing.
struct TopicDraft {
    ConfigMap configs = {};
    schema::Descriptor descriptor = {};

    /// Returns an error message if the name or the value is invalid for a topic.
    [[nodiscard]] std::expected<void, std::string> set(std::string_view name,
                                                       std::string_view value);
    void erase(std::string_view name);

    // NOLINTNEXTLINE(google-explicit-constructor): as a string converts to a string_view
    operator TopicSpec() const { return {configs, descriptor}; }
};

}  // namespace dlog::metadata
