/// Builds a plan with one step for each pair of a writer's and a reader's type that can meet:
///
/// 1. Pair the roots. Their steps are not shared, because projection applies only to them.
/// 2. Fill each step in turn, and queue the pairs of its children. A known pair keeps its step, so
///    recursive types need no recursion here.
/// 3. Pair a type that the reader cannot receive with itself, so that it keeps the writer's form.
///
/// The number of pairs can be quadratic, so the size of the plan is limited.
#include "serde/plan.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/json_text.h"

namespace dlog::serde {
namespace {

/// In place of a reader's type: the writer's type is its own reader.
constexpr TypeId kSelf = UINT32_MAX;

std::string quoted_name(std::string_view before, std::string_view name, std::string_view after) {
    std::string text(before);
    append_json_string(text, name);
    return text += after;
}

/// Returns how a scalar is shown, given that the two kinds are compatible.
Form shown_form(const Form& writer, const Form& reader) {
    if (writer.kind == reader.kind && writer.logical == reader.logical) return writer;
    // The writer's unit and scale give the number its meaning.
    const bool are_logical = writer.logical != Logical::kNone && reader.logical != Logical::kNone;
    return are_logical ? writer : reader;
}

class Planner {
  public:
    Planner(Side writer, Side reader, std::optional<std::span<const std::string>> members,
            std::size_t bytes_max, bool is_lossless)
        : writer_(writer),
          reader_(reader),
          is_projected_(members.has_value()),
          bytes_max_(bytes_max) {
        plan_.type = writer.table.type;
        plan_.is_lossless = is_lossless;
        for (const std::string& name : members.value_or(std::span<const std::string>()))
            cells_.emplace(name, static_cast<std::int32_t>(plan_.cell_count++));
        if (reader.table.type != SchemaType::kProtobuf) return;
        for (const MessagePath& message : messages_of(reader.table))
            messages_.emplace(local_name(reader.table, reader.table[message.type]), message.type);
    }

    Result<Plan> run() && {
        plan_.roots = root_steps(writer_.table.roots);
        for (std::size_t next = 0; next < pairs_.size(); ++next) {
            Step step = make_step(pairs_[next]);
            for (const Member& member : step.members)
                plan_.text_bytes += member.prefix.size() + member.absent.size();
            work_ += sizeof step + step.members.size() * sizeof(Member);
            plan_.memory_bytes = work_ + 2 * plan_.text_bytes;
            if (plan_.memory_bytes > bytes_max_)
                return std::unexpected("the schema is too complex to decode");
            plan_.steps.push_back(std::move(step));
        }
        return std::move(plan_);
    }

  private:
    struct Pair {
        TypeId writer = 0;
        TypeId reader = kSelf;
        bool is_root = false;

        auto operator<=>(const Pair&) const = default;
        /// Returns the pair of two children.
        [[nodiscard]] Pair with(TypeId written, TypeId read) const {
            return {.writer = written, .reader = reader == kSelf ? kSelf : read};
        }
    };

    [[nodiscard]] bool is_avro() const { return plan_.type == SchemaType::kAvro; }
    [[nodiscard]] const Side& side_of(Pair pair) const {
        return pair.reader == kSelf ? writer_ : reader_;
    }
    [[nodiscard]] const Type& reader_of(Pair pair) const {
        return pair.reader == kSelf ? writer_.table[pair.writer] : reader_.table[pair.reader];
    }

    std::vector<StepId> root_steps(const std::vector<TypeId>& roots) {
        std::vector<StepId> steps;
        for (const TypeId root : roots) {
            Pair pair{.writer = root, .is_root = true};
            if (&writer_.table != &reader_.table && plan_.type == reader_.table.type) {
                const auto same = messages_.find(local_name(writer_.table, writer_.table[root]));
                if (is_avro()) pair.reader = reader_.table.roots[0];
                if (same != messages_.end()) pair.reader = same->second;
            }
            steps.push_back(step_of(pair));
        }
        return steps;
    }

    [[nodiscard]] bool can_receive(const Type& writer, const Type& reader) const {
        const Kind from = writer.form.kind;
        const Kind to = reader.form.kind;
        if (is_avro()) {
            if (from == Kind::kFixed && to == from) return writer.size == reader.size;
            return from == to || from == Kind::kUnion || to == Kind::kUnion ||
                   is_promotion(from, to);
        }
        if (from > Kind::kEnum) {
            if (from == Kind::kRecord && to == Kind::kArray) return true;
            return from == to && writer.form.logical == Logical::kNone &&
                   reader.form.logical == Logical::kNone;
        }
        // An integer keeps the writer's value, so that one that is too large is reported.
        const auto is_symbolic = [](Kind k) { return k == Kind::kBoolean || k == Kind::kEnum; };
        if (is_symbolic(from) || is_symbolic(to))
            return wire_of(from, writer.encoding) == wire_of(to, reader.encoding);
        return from >= Kind::kBytes && (to == Kind::kArray || is_promotion(from, to));
    }

    StepId step_of(Pair pair) {
        if (!can_receive(writer_.table[pair.writer], reader_of(pair))) pair.reader = kSelf;
        const auto [entry, is_new] = steps_.emplace(pair, static_cast<StepId>(pairs_.size()));
        if (is_new) pairs_.push_back(pair);
        return entry->second;
    }

    Step make_step(Pair pair) {
        const Type& writer = writer_.table[pair.writer];
        const Type& reader = reader_of(pair);
        Step step{.kind = writer.form.kind,
                  .encoding = writer.encoding,
                  .shown = shown_form(writer.form, reader.form),
                  .size = writer.size};
        if (writer.is(Kind::kUnion)) {
            for (const Field& branch : writer.fields)
                step.members.push_back(branch_of(pair, branch.type));
        } else if (reader.is(Kind::kUnion)) {
            step = {.kind = Kind::kUnion, .has_index = false};
            step.members.push_back(branch_of(pair, pair.writer));
        } else if (reader.is(Kind::kArray) || (reader.is(Kind::kMap) && is_avro())) {
            // A singular Protobuf field may have become repeated.
            const TypeId item = writer.is(reader.form.kind) ? writer.item : pair.writer;
            step.kind = reader.form.kind;
            step.item = step_of(pair.with(item, reader.item));
        } else if (reader.is(Kind::kEnum)) {
            step.members = symbols_of(writer, reader);
        } else if (reader.form.kind > Kind::kEnum) {
            step.members = fields_of(pair);
        }
        if (pair.is_root) step.nested = root_steps(writer.nested);
        step.cost = step.shown.logical == Logical::kNone ? 8 : 32 + step.shown.scale;
        return step;
    }

    /// Returns the member that reads `written`, which is the writer's type or one of its branches.
    Member branch_of(Pair pair, TypeId written) {
        const Table& table = side_of(pair).table;
        const Type& type = writer_.table[written];
        const Type& reader = reader_of(pair);
        const Field* const sole = sole_branch(table, reader);
        const bool is_tagged = reader.is(Kind::kUnion) && sole == nullptr && !type.is(Kind::kNull);
        const Field* branch = sole;
        if (is_tagged && pair.reader != kSelf && work_ <= bytes_max_) {
            for (const Field& other : reader.fields) work_ += 1 + table[other.type].aliases.size();
            branch = find_branch(type, table, reader);
        }
        const TypeId read = reader.is(Kind::kUnion) ? (branch ? branch->type : kSelf) : pair.reader;
        Pair child = pair.with(written, read);
        child.is_root = pair.is_root && !is_tagged;
        const std::string_view tag = branch != nullptr ? branch->name : name_of(type);
        return {.step = step_of(child), .prefix = is_tagged ? quoted_name("{", tag, ":") : ""};
    }

    std::vector<Member> symbols_of(const Type& writer, const Type& reader) {
        std::map<std::int32_t, std::string_view> names;
        if (is_avro()) {
            std::set<std::string_view> known;
            for (const Field& symbol : reader.fields) known.insert(symbol.name);
            for (const Field& symbol : writer.fields) {
                const bool is_kept = reader.default_symbol.empty() || known.contains(symbol.name);
                names.emplace(names.size(), is_kept ? symbol.name : reader.default_symbol);
            }
        } else {
            for (const Type* type : {&reader, &writer}) {
                for (const Field& symbol : type->fields) names.emplace(symbol.number, symbol.name);
            }
        }
        work_ += reader.fields.size() * sizeof(Member);
        std::vector<Member> symbols;
        for (const auto& [number, name] : names) {
            const bool is_replaced = is_avro() && name != writer.fields[symbols.size()].name;
            symbols.push_back({.is_dropped = is_replaced && plan_.is_lossless,
                               .prefix = quoted_name("", name, ""),
                               .name = std::string(name),
                               .number = number});
        }
        return symbols;
    }

    /// Returns a member with the name and the default of `field`.
    Member named_member(const Field& field, const SqlTypes& sql, bool is_root) const {
        Member member{.omits_null = is_root && sql.is_json(field.type) && !plan_.is_lossless,
                      .prefix = quoted_name(",", field.name, ":"),
                      .name = field.name,
                      .absent = field.default_json.empty() ? "null" : field.default_json,
                      .number = field.number};
        if (is_root && is_projected_) {
            const auto cell = cells_.find(field.name);
            member.is_shown = cell != cells_.end();
            if (member.is_shown) member.cell = cell->second;
        }
        return member;
    }

    std::vector<Member> fields_of(Pair pair) {
        const Type& writer = writer_.table[pair.writer];
        const Type& reader = reader_of(pair);
        const std::vector<const Field*> matches = match_fields(plan_.type, writer, reader);
        std::vector<Member> members(writer.fields.size());
        std::set<std::string_view> names;
        for (std::size_t i = 0; i < matches.size(); ++i) {
            const Field& field = reader.fields[i];
            names.insert(field.name);
            work_ += sizeof(Member) * (1 + field.aliases.size());
            Member member = named_member(field, side_of(pair).sql, pair.is_root);
            if (matches[i] != nullptr) {
                member.step = step_of(pair.with(matches[i]->type, field.type));
                members[static_cast<std::size_t>(matches[i] - writer.fields.data())] = member;
            } else if (!field.default_json.empty()) {
                members.push_back(member);
            }
        }
        for (std::size_t i = 0; i < writer.fields.size(); ++i) {
            const Field& field = writer.fields[i];
            Member& member = members[i];
            if (member.step == kNoStep) {
                member = named_member(field, writer_.sql, pair.is_root);
                member.step = step_of({.writer = field.type});
                member.is_dropped = plan_.is_lossless;
                member.is_shown &=
                    member.is_dropped || (pair.is_root && !names.contains(field.name));
                if (!member.is_shown) member.cell = -1;
            }
            if (!member.is_dropped && (is_avro() || field.presence == Presence::kImplicit))
                member.absent.clear();
            member.oneof = field.oneof;
            member.is_required = field.presence == Presence::kRequired;
            member.is_group = field.is_group;
        }
        if (writer.is(Kind::kMap)) members.resize(2);
        if (!is_avro()) std::ranges::sort(members, {}, &Member::number);
        return members;
    }

    const Side writer_;
    const Side reader_;
    const bool is_projected_;
    const std::size_t bytes_max_;
    std::map<std::string_view, std::int32_t> cells_;
    std::map<std::string_view, TypeId> messages_;  ///< the reader's, by local name

    Plan plan_;
    std::vector<Pair> pairs_;  ///< by step
    std::map<Pair, StepId> steps_;
    std::size_t work_ = 0;  ///< in bytes of memory, or their equivalent in time
};

}  // namespace

Result<Plan> make_plan(Side writer, Side reader,
                       std::optional<std::span<const std::string>> members, std::size_t bytes_max,
                       bool is_lossless) {
    return Planner(writer, reader, members, bytes_max, is_lossless).run();
}

}  // namespace dlog::serde
