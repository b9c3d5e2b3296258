#include "cli/sql/migration/schema_file.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "base/text.h"
#include "base/trim.h"
#include "schema/column_type.h"

namespace dlog::migration {

namespace {

template <class T>
using Parsed = std::expected<T, Fault>;

constexpr std::string_view kWhitespace = " \t\r";

/// Removes and returns the first word.
std::string_view take_word(std::string_view& text) {
    const std::string_view word = text.substr(0, text.find_first_of(kWhitespace));
    text = trim(text.substr(word.size()));
    return word;
}

struct Halves {
    std::string_view left;
    std::string_view right;
};

std::optional<Halves> split_at(std::string_view text, std::string_view sign) {
    const std::size_t at = text.find(sign);
    if (at == std::string_view::npos) return std::nullopt;
    return Halves{.left = trim(text.substr(0, at)), .right = trim(text.substr(at + sign.size()))};
}

std::string shown(std::string_view text) {
    constexpr std::size_t kShown = 60;
    return '"' + printable(text.substr(0, kShown)) + (text.size() > kShown ? "..." : "") + '"';
}

/// Normalizes a type name, so that different spellings of one type compare equal.
std::string type_name(std::string_view text) {
    if (const auto type = schema::parse_type(text); type && !type->name.empty()) return type->name;
    return upper_ascii(text);
}

/// Validates a column or topic name. Column names have no dots, which separate path steps.
bool is_name(std::string_view text, bool may_have_points) {
    return !text.empty() && text.size() <= 249 && std::ranges::all_of(text, [&](char c) {
        return is_name_character(c) || static_cast<unsigned char>(c) >= 0x80 || c == '-' ||
               (may_have_points && c == '.');
    });
}

/// Whether the text can be embedded in a view's `CAST(NULL AS type)` without escaping from it.
bool is_type(std::string_view text) {
    constexpr std::string_view kSigns = ", \t[]";
    int depth = 0;
    char quote = 0;
    for (const char c : text) {
        if (c == '\\') return false;
        if (quote != 0) {
            if (c == quote) quote = 0;
        } else if (c == '\'' || c == '"') {
            quote = c;
        } else if (c == '(' || c == ')') {
            depth += c == '(' ? 1 : -1;
            if (depth < 0) return false;
        } else if (c == '-' || !(is_name({&c, 1}, true) || kSigns.contains(c))) {
            return false;
        }
    }
    return depth == 0 && quote == 0;
}

/// Whether there is a comma outside parentheses, as in a multi-column key.
bool has_several_parts(std::string_view text) {
    int depth = 0;
    for (const char c : text) {
        if (c == '(') ++depth;
        if (c == ')') --depth;
        if (c == ',' && depth == 0) return true;
    }
    return false;
}

class Parser {
  public:
    Parsed<Migration> parse(std::string_view text) {
        if (text.size() > kFileBytesMax) return fault("the file is larger than 1 MiB");
        while (!text.empty()) {
            ++line_;
            const std::string_view line = text.substr(0, text.find('\n'));
            text.remove_prefix(std::min(text.size(), line.size() + 1));
            const std::string_view content = trim(line.substr(0, line.find('#')));
            // Section keywords must be unindented, so a column may be named `schema`.
            is_at_edge_ = !line.empty() && !kWhitespace.contains(line.front());
            if (!content.empty()) DLOG_TRY(take_line(content));
        }
        DLOG_TRY(finish());
        return std::move(migration_);
    }

  private:
    enum class Section : std::uint8_t { kNone, kBefore, kAfter, kMapping };

    /// A line that can only be resolved once all entities are known.
    struct Waiting {
        std::uint32_t owner = 0;  ///< the column of a reference, the entity of an equation
        std::string_view left;
        std::string_view right;
        std::uint32_t line = 0;
    };

    std::unexpected<Fault> fault(std::string text) const {
        return std::unexpected(Fault{.line = line_, .text = std::move(text)});
    }

    Parsed<void> take_line(std::string_view line) {
        std::string_view rest = line;
        const std::string_view word = take_word(rest);
        if (is_at_edge_ && word == "schema") return begin_schema(rest);
        if (is_at_edge_ && line == "mapping") return begin_mapping();
        if (section_ == Section::kNone) return fault("the file must begin with `schema NAME`");
        if (word == "entity") {
            return section_ == Section::kMapping ? map_entity(rest) : add_entity(rest);
        }
        if (!has_entity_) return fault("an `entity` line must come before " + shown(line));
        return section_ == Section::kMapping ? add_place(line) : add_column(line);
    }

    Parsed<void> begin_schema(std::string_view name) {
        if (section_ >= Section::kAfter) {
            return fault("only two schemas are allowed: the old and the new");
        }
        if (!is_name(name, false)) return fault(shown(name) + " is not a valid schema name");
        if (section_ == Section::kBefore) DLOG_TRY(finish_schema());
        section_ = section_ == Section::kNone ? Section::kBefore : Section::kAfter;
        has_entity_ = false;
        schema().name = name;
        return {};
    }

    Parsed<void> begin_mapping() {
        if (section_ != Section::kAfter)
            return fault("`mapping` must appear once, after both schemas");
        DLOG_TRY(finish_schema());
        section_ = Section::kMapping;
        has_entity_ = false;
        migration_.mapping.entities.assign(migration_.before.entities.size(), kNowhere);
        migration_.mapping.columns.resize(migration_.before.columns.size());
        return {};
    }

    Schema& schema() { return section_ == Section::kBefore ? migration_.before : migration_.after; }

    // ---- Schema sections

    Parsed<void> add_entity(std::string_view text) {
        const std::size_t open = text.find('(');
        const std::string_view name = trim(text.substr(0, open));
        if (open == std::string_view::npos || !text.ends_with(')')) {
            return fault("an entity is written with its key: `entity users (id BIGINT)`");
        }
        std::string_view type = trim(text.substr(open + 1, text.size() - open - 2));
        const std::string_view key = take_word(type);
        if (!is_name(name, true)) return fault(shown(name) + " is not a valid topic name");
        if (!is_name(key, false) || type.empty()) {
            return fault("the key of " + std::string(name) + " needs a name and a type");
        }
        if (!is_type(type)) return fault(shown(type) + " is not a valid column type");
        if (has_several_parts(type)) {
            return fault("the key of " + std::string(name) + " must be one column");
        }
        if (schema().find_entity(name)) return fault("there are two entities " + shown(name));
        if (schema().entities.size() == kEntitiesMax) return fault("there are too many entities");
        entity_ = static_cast<EntityId>(schema().entities.size());
        has_entity_ = true;
        schema().entities.push_back({.name = std::string(name),
                                     .key = std::string(key),
                                     .key_type = type_name(type),
                                     .line = line_});
        return {};
    }

    Parsed<void> add_column(std::string_view line) {
        if (const auto sides = split_at(line, "=")) {
            if (equations_.size() == kEquationsMax) return fault("there are too many equations");
            equations_.push_back({entity_, sides->left, sides->right, line_});
            return {};
        }
        Column column{.from = entity_, .line = line_};
        std::string_view name = line;
        if (const auto ends = split_at(line, "->")) {
            name = ends->left;
            references_.push_back({.owner = static_cast<ColumnId>(schema().columns.size()),
                                   .left = ends->left,
                                   .right = ends->right,
                                   .line = line_});
        } else {
            std::string_view type = line;
            name = take_word(type);
            if (type.empty()) return fault("column " + shown(name) + " needs a type");
            if (!is_type(type)) return fault(shown(type) + " is not a valid column type");
            column.type = type_name(type);
        }
        if (!is_name(name, false)) return fault(shown(name) + " is not a valid column name");
        if (schema().find_column(entity_, name) ||
            is_same_column(name, schema().entities[entity_].key)) {
            return fault("there are two columns " + shown(name));
        }
        if (schema().columns.size() == kColumnsMax) return fault("there are too many columns");
        column.name = name;
        schema().columns.push_back(std::move(column));
        return {};
    }

    /// Resolves references and equations, which may name entities and columns defined later.
    Parsed<void> finish_schema() {
        const std::uint32_t last_line = line_;
        for (const Waiting& reference : std::exchange(references_, {})) {
            line_ = reference.line;
            const auto to = schema().find_entity(reference.right);
            if (!to) return fault("there is no entity " + shown(reference.right));
            schema().columns[reference.owner].to = *to;
        }
        for (const Waiting& equation : std::exchange(equations_, {})) {
            line_ = equation.line;
            DLOG_TRY_ASSIGN(Path left, path_of(schema(), equation.owner, equation.left));
            DLOG_TRY_ASSIGN(Path right, path_of(schema(), equation.owner, equation.right));
            if (auto why = find_difference(schema(), left, right)) {
                return fault("the sides cannot be equal: " + *std::move(why));
            }
            schema().equations.push_back(
                {.left = std::move(left), .right = std::move(right), .line = line_});
        }
        line_ = last_line;
        return {};
    }

    /// Returns why two column paths end in different entities or types, or nothing if they agree.
    static std::optional<std::string> find_difference(const Schema& in, const Path& left,
                                                      const Path& right) {
        const auto end_text = [&in](const Path& path) {
            const auto end = in.end_of(path);
            return end ? "entity " + in.entities[*end].name : in.columns[path.steps.back()].type;
        };
        const std::string one = end_text(left);
        const std::string other = end_text(right);
        if (one == other) return std::nullopt;
        return in.text_of(left) + " is " + one + ", " + in.text_of(right) + " is " + other;
    }

    Parsed<Path> path_of(const Schema& in, EntityId start, std::string_view text) const {
        Path path{.start = start};
        std::optional<EntityId> at = start;
        while (true) {
            const std::string_view name = text.substr(0, text.find('.'));
            if (!at) return fault("a path cannot continue after a value: " + shown(name));
            const bool is_last = name.size() == text.size();
            if (is_last && is_same_column(name, in.entities[*at].key)) return path;
            const auto column = in.find_column(*at, name);
            if (!column) {
                return fault("entity " + in.entities[*at].name + " has no column " + shown(name));
            }
            if (path.steps.size() == kStepsMax) return fault("a path has 32 steps at most");
            path.steps.push_back(*column);
            at = in.columns[*column].to;
            if (is_last) return path;
            text.remove_prefix(name.size() + 1);
        }
    }

    // ---- The mapping section

    Parsed<void> map_entity(std::string_view text) {
        const auto ends = split_at(text, "->");
        if (!ends) return fault("a mapping is written `entity users -> people`");
        const auto from = migration_.before.find_entity(ends->left);
        const auto to = migration_.after.find_entity(ends->right);
        if (!from) return fault(no_entity(migration_.before, ends->left));
        if (!to) return fault(no_entity(migration_.after, ends->right));
        if (migration_.mapping.entities[*from] != kNowhere) {
            return fault(shown(ends->left) + " is mapped already");
        }
        migration_.mapping.entities[*from] = *to;
        entity_ = *from;
        has_entity_ = true;
        return {};
    }

    static std::string no_entity(const Schema& in, std::string_view name) {
        return "schema " + in.name + " has no entity " + shown(name);
    }

    Parsed<void> add_place(std::string_view line) {
        const auto ends = split_at(line, "->");
        if (!ends) return fault("a column is mapped as `street -> home.street`");
        const auto column = migration_.before.find_column(entity_, ends->left);
        if (!column) {
            return fault("entity " + migration_.before.entities[entity_].name + " of " +
                         migration_.before.name + " has no column " + shown(ends->left));
        }
        Place& place = migration_.mapping.columns[*column];
        if (place.line != 0) return fault(shown(ends->left) + " is mapped already");
        place.line = line_;
        if (ends->right == "nothing") {
            if (migration_.before.columns[*column].to) {
                return fault("only values can be dropped, and " + shown(ends->left) +
                             " leads to an entity");
            }
            return {};
        }
        DLOG_TRY_ASSIGN(place.path, path_of(migration_.after, migration_.mapping.entities[entity_],
                                            ends->right));
        return {};
    }

    Parsed<void> finish() {
        if (section_ == Section::kAfter) DLOG_TRY(begin_mapping());  // everything keeps its name
        if (section_ != Section::kMapping) return fault("the file needs two schemas");
        const Schema& before = migration_.before;
        const Schema& after = migration_.after;
        for (EntityId id = 0; id < before.entities.size(); ++id) {
            EntityId& place = migration_.mapping.entities[id];
            if (place != kNowhere) continue;
            line_ = before.entities[id].line;
            const auto same = after.find_entity(before.entities[id].name);
            if (!same) {
                return fault("schema " + after.name + " has no entity " +
                             shown(before.entities[id].name) + ", and the mapping names no other");
            }
            place = *same;
        }
        for (ColumnId id = 0; id < before.columns.size(); ++id) DLOG_TRY(finish_place(id));
        return check_keys();
    }

    /// Maps a column by name if the mapping omits it, and checks its target entity or type.
    Parsed<void> finish_place(ColumnId id) {
        const Column& column = migration_.before.columns[id];
        Place& place = migration_.mapping.columns[id];
        const EntityId from = migration_.mapping.entities[column.from];
        if (place.line == 0) {
            line_ = place.line = column.line;
            const auto same = migration_.after.find_column(from, column.name);
            if (!same) {
                return fault("entity " + migration_.after.entities[from].name + " of " +
                             migration_.after.name + " has no column " + shown(column.name) +
                             ", and the mapping names no other");
            }
            place.path = Path{.start = from, .steps = {*same}};
        }
        if (!place.path) return {};
        line_ = place.line;
        const auto end = migration_.after.end_of(*place.path);
        const bool is_right =
            column.to
                ? end == migration_.mapping.entities[*column.to]
                : !end && column.type == migration_.after.columns[place.path->steps.back()].type;
        if (is_right) return {};
        const auto what = [](const Schema& in, std::optional<EntityId> to,
                             const std::string& type) {
            return to ? "leads to " + in.entities[*to].name : "is " + type;
        };
        const std::string type = end ? "" : migration_.after.columns[place.path->steps.back()].type;
        return fault(shown(column.name) + " " + what(migration_.before, column.to, column.type) +
                     ", but " + migration_.after.text_of(*place.path) + " " +
                     what(migration_.after, end, type));
    }

    Parsed<void> check_keys() {
        for (EntityId id = 0; id < migration_.before.entities.size(); ++id) {
            const Entity& old = migration_.before.entities[id];
            const Entity& now = migration_.after.entities[migration_.mapping.entities[id]];
            if (old.key_type == now.key_type) continue;
            line_ = old.line;
            return fault("the key of " + old.name + " is " + old.key_type + ", that of " +
                         now.name + " is " + now.key_type);
        }
        return {};
    }

    static constexpr EntityId kNowhere = ~EntityId{0};

    Migration migration_;
    Section section_ = Section::kNone;
    std::uint32_t line_ = 0;
    EntityId entity_ = 0;
    bool has_entity_ = false;
    bool is_at_edge_ = false;
    std::vector<Waiting> references_;
    std::vector<Waiting> equations_;
};

}  // namespace

std::expected<Migration, Fault> parse_schema_file(std::string_view text) {
    return Parser().parse(text);
}

}  // namespace dlog::migration
