/// Derives SQL columns from a schema. A value that may have several types, a recursive one, and an
/// object without declared properties are JSON. `format` is an annotation, so strings stay text.
#include <algorithm>
#include <set>

#include "base/ascii.h"
#include "base/quotes.h"
#include "serde/jsonschema/program.h"
#include "serde/jsonschema/schema.h"

namespace dlog::jsonschema {
namespace {

/// References can expand a small schema to a huge type. Beyond these limits, a value is JSON.
constexpr std::size_t kTypeDepthMax = 16;
constexpr int kTypeNodesMax = 4'000;
constexpr std::size_t kTypeWorkMax = 2 << 20;
constexpr std::size_t kConjunctsMax = 64;

class ColumnTypes {
  public:
    explicit ColumnTypes(const Program& program) : program_(program) {}

    std::vector<schema::Column> columns() {
        const std::vector<NodeId> root = conjuncts_of(0);
        open_ = {root};
        return (types_of(root) & kObject) != 0 ? properties_of(root)
                                               : std::vector<schema::Column>();
    }

  private:
    /// Also follows an `anyOf` or `oneOf` that only adds null to one branch.
    std::vector<NodeId> conjuncts_of(NodeId node) {
        std::vector<NodeId> nodes;
        add_conjuncts(program_, node, nodes);
        for (std::size_t i = 0; i < std::min(nodes.size(), kConjunctsMax); ++i) {
            for (const Keyword keyword : {Keyword::kAnyOf, Keyword::kOneOf}) {
                const Constraint* const choice = program_.nodes[nodes[i]].find(keyword);
                if (choice == nullptr || choice->schemas.size() > 2) continue;
                std::vector<NodeId> branches = choice->schemas;
                std::erase_if(branches, [&](NodeId one) { return types_of({one}) == kNull; });
                if (branches.size() == 1) add_conjuncts(program_, branches[0], nodes);
            }
        }
        work_ += nodes.size() * nodes.size();
        return nodes;
    }

    Types types_of(const std::vector<NodeId>& nodes) {
        Types types = kAnyType;
        for (const NodeId node : nodes) {
            for (const Constraint& constraint : program_.nodes[node].constraints) {
                Types listed = constraint.values.empty() ? kAnyType : 0;
                for (const JsonValue* const value : constraint.values) {
                    listed |= type_of(*value);
                    work_ += 1 + value->text.size() / 16;
                }
                types &= constraint.types & listed;
            }
        }
        return types;
    }

    std::vector<schema::Column> properties_of(const std::vector<NodeId>& nodes) {
        std::vector<schema::Column> columns;
        std::set<std::string_view> names;
        for (const NodeId node : nodes)
            if (const Constraint* const named = program_.nodes[node].find(Keyword::kProperties))
                for (const JsonValue* const member : named->operand->in_written_order())
                    if (names.insert(member->name).second)
                        columns.push_back(
                            {member->name, sql_type_of(*named->schema_named(member->name))});
        return columns;
    }

    std::string struct_type_of(const std::vector<NodeId>& nodes) {
        std::string members;
        std::set<std::string> names;
        for (const schema::Column& member : properties_of(nodes)) {
            work_ += member.name.size();
            // The names of a struct's members are case-insensitive.
            if (member.name.empty() || !names.insert(lower_ascii(member.name)).second)
                return "JSON";
            members +=
                (members.empty() ? "" : ", ") + in_quotes(member.name, '"') + ' ' + member.type;
        }
        return members.empty() ? "JSON" : "STRUCT(" + members + ')';
    }

    std::string list_type_of(const std::vector<NodeId>& nodes) {
        for (const NodeId node : nodes)
            if (const Constraint* const items = program_.nodes[node].find(Keyword::kItems))
                if (program_.nodes[node].find(Keyword::kPrefixItems) == nullptr)
                    return sql_type_of(items->schemas[0]) + "[]";
        return "JSON";
    }

    std::string sql_type_of(NodeId node) {
        if (++visited_ > kTypeNodesMax || work_ > kTypeWorkMax) return "JSON";
        const std::vector<NodeId> nodes = conjuncts_of(node);
        const Types types = types_of(nodes) & ~kNull;
        if (types == kBoolean) return "BOOLEAN";
        if (types == kInteger) return "BIGINT";
        if (types == kNumber || types == kFraction) return "DOUBLE";
        if (types == kString) return "VARCHAR";
        const bool is_recursive = std::ranges::any_of(open_, [&](const auto& outer) {
            return std::ranges::find(outer, nodes.back()) != outer.end();
        });
        if ((types != kArray && types != kObject) || is_recursive || open_.size() > kTypeDepthMax)
            return "JSON";
        open_.push_back(nodes);
        std::string type = types == kArray ? list_type_of(nodes) : struct_type_of(nodes);
        open_.pop_back();
        return type;
    }

    const Program& program_;
    /// The conjuncts of each enclosing value.
    std::vector<std::vector<NodeId>> open_;
    int visited_ = 0;
    std::size_t work_ = 0;  ///< compared nodes and values, and bytes of names
};

}  // namespace

std::vector<schema::Column> Schema::columns() const {
    return ColumnTypes(*program_).columns();
}

}  // namespace dlog::jsonschema
