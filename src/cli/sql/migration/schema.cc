#include "cli/sql/migration/schema.h"

#include "base/ascii.h"
#include "base/joined.h"

namespace dlog::migration {

bool is_same_column(std::string_view one, std::string_view other) {
    return equal_ignoring_case(one, other);
}

std::string Schema::text_of(const Path& path) const {
    if (path.steps.empty()) return entities[path.start].key;
    return joined(path.steps, ".",
                  [this](ColumnId step) { return std::string_view(columns[step].name); });
}

std::string Schema::equation_text(const Equation& equation) const {
    return text_of(equation.left) + " = " + text_of(equation.right) + " of " +
           entities[equation.left.start].name;
}

std::optional<EntityId> Schema::find_entity(std::string_view entity) const {
    for (EntityId id = 0; id < entities.size(); ++id) {
        if (entities[id].name == entity) return id;
    }
    return std::nullopt;
}

std::optional<ColumnId> Schema::find_column(EntityId from, std::string_view column) const {
    for (ColumnId id = 0; id < columns.size(); ++id) {
        if (columns[id].from == from && is_same_column(columns[id].name, column)) return id;
    }
    return std::nullopt;
}

std::optional<Path> Mapping::image_of(const Path& path) const {
    Path image{.start = entities[path.start]};
    for (const ColumnId step : path.steps) {
        const std::optional<Path>& place = columns[step].path;
        if (!place) return std::nullopt;
        image.steps.insert(image.steps.end(), place->steps.begin(), place->steps.end());
    }
    return image;
}

}  // namespace dlog::migration
