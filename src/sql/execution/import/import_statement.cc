#include "import/import_statement.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <utility>
#include <vector>

#include <duckdb/parser/statement/copy_statement.hpp>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/sqlstate.h"
#include "base/text.h"
#include "contract/client.h"
#include "contract/import_command.h"
#include "duck/errors.h"
#include "duck/types/notice_receiver.h"
#include "import/converted_rows.h"
#include "import/import_columns.h"
#include "session/postgres_names.h"
#include "session/session.h"
#include "session/statement.h"

namespace dlog::duck {
namespace {

using contract::ImportCommand;
using duckdb::LogicalType;

bool has_imported_name(const std::vector<std::string>& names, std::string_view name) {
    return std::ranges::any_of(names,
                               [&](const auto& each) { return equal_ignoring_case(each, name); });
}

std::string import_table_text(const duckdb::CopyInfo& copy) {
    std::string text;
    for (const std::string& part : {copy.catalog, copy.schema, copy.table})
        if (!part.empty()) text += (text.empty() ? "" : ".") + sql_identifier(part);
    return text;
}

bool names_temporary_table(duckdb::ClientContext& context, const duckdb::CopyInfo& copy) {
    if (!copy.schema.empty() && copy.schema != TEMP_CATALOG && !copy.schema.starts_with("pg_temp"))
        return false;
    bool exists = false;
    context.RunFunctionInTransaction([&] {
        exists =
            duckdb::Catalog::GetCatalog(context, TEMP_CATALOG)
                .GetEntry(context, DEFAULT_SCHEMA, {duckdb::CatalogType::TABLE_ENTRY, copy.table},
                          duckdb::OnEntryNotFound::RETURN_NULL) != nullptr;
    });
    return exists;
}

/// Steps 2 to 5 of one import.
class ImportRun {
  public:
    /// Looks up the table.
    ImportRun(DuckSession& session, ImportCommand command, const duckdb::CopyInfo& copy)
        : session_(session),
          command_(std::move(command)),
          table_(import_table_text(copy)),
          target_{.table = copy.table, .declared = {}, .listed = copy.select_list},
          rejects_(*session.context().db, ImportReport::Kind::kRejects) {
        using Create = ImportCommand::Create;
        // INSERT resolves the name to a temporary table first.
        if (names_temporary_table(session.context(), copy)) {
            if (command_.create == Create::kAlways && !command_.is_dry_run)
                raise(sqlstate::kDuplicateTable, "a temporary table " + table_ + " exists");
            if (command_.create != Create::kAlways) {
                read_columns();
                read_fields({});
                return;
            }
        }
        const auto topic = command_.create == Create::kAlways
                               ? nullptr
                               : value_or_raise(log_of(session.context()).find(copy.table));
        is_new_ = !topic && command_.create != Create::kNever;
        if (is_new_ ? command_.key.empty() : topic && !topic->is_keyed())
            target_.kind = topic && topic->fields.empty() ? ImportTarget::Kind::kTopicOfRawValues
                                                          : ImportTarget::Kind::kTopic;
        if (is_new_) return;
        read_columns();
        if (topic) read_fields(topic->fields);
    }

    /// Returns the number of rows.
    std::uint64_t run(const ImportFiles& files) {
        std::vector<FileColumns> described;
        std::vector<PathColumns> paths(files.count);
        for (std::size_t i = 0; i < files.count; ++i) {
            described.push_back(open_file_reader(files.open(i), command_)->describe(inference_));
            if (files.path_columns) paths[i] = files.path_columns(i);
        }
        command_.date_order = inference_.date_order(command_.date_order);
        if (is_new_) infer_columns(files, described, paths);
        apply_options();
        if (is_new_ && !command_.is_dry_run) create_table();
        std::uint64_t rows = 0;
        for (std::size_t i = 0; i < described.size(); ++i) {
            const UploadedFile& file = files.open(i);
            rows +=
                described[i].names.empty() ? skip(file) : load(plan(file, described[i], paths[i]));
        }
        publish();
        return rows;
    }

  private:
    struct TableColumn {
        std::string name;
        LogicalType type = {};
        std::string type_text = {};
        bool is_cast = false;
        bool is_required = false;
        bool has_default = false;
        duckdb::Value example = duckdb::Value();
        /// In the last file that has the column.
        duckdb::Value name_in_file = duckdb::Value();
    };

    TableColumn& add_column(const std::string& name) {
        target_.declared.push_back(name);
        return columns_.emplace_back(TableColumn{.name = name});
    }

    TableColumn* find_column(std::string_view name) {
        const auto found = std::ranges::find_if(columns_, [&](const TableColumn& each) {
            return equal_ignoring_case(each.name, name);
        });
        return found == columns_.end() ? nullptr : &*found;
    }

    TableColumn& option_column(const std::string& name) {
        if (TableColumn* const column = find_column(name)) return *column;
        raise({.sqlstate = sqlstate::kUndefinedColumn,
               .message = "there is no column " + sql_identifier(printable(name)),
               .detail = "The columns are " + format_column_names(target_.declared) + "."});
    }

    void read_columns() {
        const auto all = DuckStatement::prepare(session_, "SELECT * FROM " + table_);
        if (target_.kind == ImportTarget::Kind::kTopicOfRawValues) return;
        for (std::size_t i = 0; i < all->columns().size(); ++i)
            add_column(all->columns()[i].name).type = all->column_types()[i];
    }

    void read_fields(const std::vector<contract::Field>& fields) {
        std::vector<std::string> key;
        for (const contract::Field& field : fields) {
            if (field.is_key) key.push_back(field.name);
            if (field.is_generated()) {
                std::erase(target_.declared, field.name);
                target_.generated.push_back(field.name);
            }
            if (TableColumn* const column = find_column(field.name)) {
                column->type_text = field.type;
                column->is_required = field.is_key || field.is_required;
                column->has_default = !field.default_value.empty();
            }
        }
        if (command_.key.empty() ||
            std::ranges::is_permutation(key, command_.key, equal_ignoring_case))
            return;
        raise(sqlstate::kInvalidParameterValue,
              "table " + table_ + " exists, and has " +
                  (key.empty() ? "no primary key" : "the primary key (" + joined(key) + ")"),
              "To append to it, leave out the key.");
    }

    void infer_columns(const ImportFiles& files, const std::vector<FileColumns>& described,
                       const std::vector<PathColumns>& paths) {
        std::map<std::string, std::vector<std::string>> names_in_files;
        for (const FileColumns& file : described) {
            const auto names = table_column_names(file.names, target_.declared);
            if (file.doubt) warn(file.doubt->message, file.doubt->hint);
            for (std::size_t i = 0; i < names.size(); ++i) {
                const auto name = new_column_name(target_, names, names[i]);
                if (!name) continue;
                if (*name != names[i])
                    warn("the name " + names[i] + " is reserved, so its column is " + *name);
                const TableColumn* const column = find_column(*name);
                auto& known =
                    names_in_files[(column != nullptr ? *column : add_column(*name)).name];
                if (std::ranges::count(known, file.names[i]) == 0) known.push_back(file.names[i]);
            }
        }
        if (columns_.empty()) {
            const UploadedFile& first = files.open(0);
            std::ignore = skip(first);
            first.fail("found no columns to create the table with");
        }
        for (TableColumn& column : columns_)
            column.type_text = column_type_text(inference_.type_of(
                session_.context(), names_in_files[column.name], command_.date_order));
        TypeInference in_paths;
        for (const PathColumn& each : std::views::join(paths)) each.observe(in_paths);
        for (const PathColumn& each : std::views::join(paths))
            if (find_column(each.name) == nullptr &&
                new_column_name(target_, {}, each.name) == each.name)
                add_column(each.name).type_text = column_type_text(
                    each.inferred_type(session_.context(), in_paths, command_.date_order));
    }

    /// Applies KEY and TYPES, and resolves the types that are only text so far.
    void apply_options() {
        for (const std::string& name : command_.key) option_column(name).is_required = true;
        for (std::size_t i = 0; i < command_.types.size(); i += 2) {
            TableColumn& column = option_column(command_.types[i]);
            column.type_text = command_.types[i + 1];
            column.is_cast = true;
        }
        for (TableColumn& column : columns_) {
            if (column.type_text.empty()) column.type_text = column_type_text(column.type);
            if (is_new_ || column.is_cast) column.type = resolve_type(column.type_text);
        }
    }

    LogicalType resolve_type(const std::string& text) {
        auto [entry, is_new] = resolved_types_.try_emplace(text);
        if (is_new)
            entry->second = DuckStatement::prepare(session_, "SELECT CAST(NULL AS " + text + ")")
                                ->column_types()
                                .at(0);
        return entry->second;
    }

    void create_table() {
        std::string elements = joined(columns_, ", ", [](const TableColumn& column) {
            return sql_identifier(column.name) + " " + column.type_text;
        });
        const auto key_text = [&](const std::string& name) {
            return sql_identifier(option_column(name).name);
        };
        if (!command_.key.empty())
            elements += ", PRIMARY KEY (" + joined(command_.key, ", ", key_text) + ")";
        execute("CREATE TABLE " + table_ + " (" + elements + ")");
    }

    /// Returns the columns of the file, and then those of its path, whose values go into `plan`.
    std::vector<ImportedColumn> match_file(FilePlan& plan, const std::vector<std::string>& names,
                                           const FileColumns& described, const PathColumns& path) {
        // With CREATE, a schema's names would be those of a new table, so they must also be those
        // of an existing one.
        const bool allows_positions =
            described.allows_positions && !is_new_ &&
            (!described.has_schema || command_.create == ImportCommand::Create::kNever);
        const auto& wanted = target_.listed.empty() ? target_.declared : target_.listed;
        const bool has_all_by_position =
            allows_positions && !described.has_schema && names.size() == wanted.size();
        ImportTarget rest = target_;
        std::vector<std::string> in_path;
        for (const PathColumn& directory : path) {
            const std::string& name = directory.name;
            if (!has_imported_name(wanted, name)) {
                if (target_.listed.empty())
                    warn("the table has no column " + name + ", so the directory " + name +
                         "= is ignored");
                continue;
            }
            const auto is_named = [&](const auto& each) { return equal_ignoring_case(each, name); };
            if (has_all_by_position || has_imported_name(names, name)) {
                warn(directory.override_warning(), "HIVE_PARTITIONING false ignores directories.");
            } else {
                std::erase_if(rest.listed, is_named);
                std::erase_if(rest.declared, is_named);
            }
            const TableColumn& column = option_column(name);
            in_path.push_back(column.name);
            plan.path_values.push_back(directory.text_for(column.type));
        }
        if (rest.listed.empty() && !target_.listed.empty())
            plan.file->fail("the column list names only directories, and no column of the file");
        auto columns = match_columns(rest, names, allows_positions);
        std::erase_if(columns, [&](const ImportedColumn& each) {
            return has_imported_name(in_path, each.in_table);
        });
        for (const std::string& name : in_path) columns.push_back({names.size(), name});
        return columns;
    }

    FilePlan plan(const UploadedFile& file, const FileColumns& described, const PathColumns& path) {
        // A header such as country,2025,2026 looks like data.
        const auto is_name = [&](const std::string& text) { return find_column(text) != nullptr; };
        if (std::ranges::any_of(described.first_row, is_name) &&
            std::ranges::all_of(described.first_row,
                                [&](const auto& text) { return text.empty() || is_name(text); }))
            file.fail("the first row may be a header or data",
                      "Use --header true or --header false (in COPY: HEADER).");
        FilePlan plan{.file = &file, .columns = {}};
        const auto names = table_column_names(described.names, target_.declared);
        for (const ImportedColumn& match :
             naming_file(file, [&] { return match_file(plan, names, described, path); })) {
            ColumnPlan& column = plan.columns.emplace_back();
            column.position = match.in_file;
            column.name_in_file =
                match.in_file < names.size() ? described.names[match.in_file] : match.in_table;
            column.name = match.in_table;
            if (const TableColumn* const declared = find_column(match.in_table)) {
                column.type = declared->type;
                column.is_cast = declared->is_cast;
                column.is_required = declared->is_required;
                column.declared = declared->type_text;
                if (declared->has_default && !declared->is_required &&
                    std::ranges::count(described.sparse_names, column.name_in_file) > 0)
                    warn("column " + column.name + " is NULL in the rows that lack the member",
                         "Its DEFAULT applies only if no row of a file has the member.");
                continue;
            }
            // INSERT casts the parts of a record, such as `_timestamp`. Keys and values stay text.
            column.type =
                inference_.type_of(session_.context(), {column.name_in_file}, command_.date_order);
            if (column.type.IsNumeric() || column.type.id() == duckdb::LogicalTypeId::SQLNULL ||
                ((column.name == "_key" || column.name == "_value") &&
                 column.type != LogicalType::BLOB))
                column.type = LogicalType::VARCHAR;
        }
        for (const std::string& name : target_.generated)
            if (target_.listed.empty() && has_imported_name(names, name))
                warn("column " + name + " is generated, so the file's values are ignored");
        // Appending an export to a topic omits only the positions, which the topic assigns itself.
        if (target_.listed.empty() && (is_new_ || target_.kind == ImportTarget::Kind::kRows))
            warn_about_omitted_columns(plan, names);
        return plan;
    }

    void warn_about_omitted_columns(const FilePlan& plan, std::vector<std::string> names) {
        for (const ColumnPlan& column : plan.columns)
            if (column.position < names.size())
                names[column.position].clear();
            else
                std::ranges::replace(names, column.name, std::string());
        std::erase_if(names, [&](const std::string& name) {
            return name.empty() || has_imported_name(target_.generated, name);
        });
        if (names.empty()) return;
        warn("the file is an exported topic, so these columns are left out: " +
             format_column_names(names));
    }

    /// Sends each warning once, however many files it concerns.
    void warn(const std::string& message, std::string hint = {}) {
        contract::Client* const client = NoticeReceiver::of(session_.context()).client;
        if (client == nullptr || !warnings_.insert(message).second) return;
        client->notice({.sqlstate = sqlstate::kWarning,
                        .message = printable(message),
                        .hint = std::move(hint)});
    }

    /// Handles a file without columns. It is empty, or all its rows are malformed or empty objects.
    std::uint64_t skip(const UploadedFile& file) {
        if (file.size == 0) return 0;
        const FilePlan plan{
            .file = &file,
            .columns = {{.name_in_file = {}, .name = {}, .type = LogicalType::VARCHAR}}};
        if (!open_file_reader(file, command_)->has_lines() || read_all(plan) > 0)
            file.fail("the file has no columns");
        return 0;
    }

    std::uint64_t load(const FilePlan& plan) {
        if (command_.is_dry_run) return read_all(plan);
        std::shared_ptr<ConvertedRows> rows;
        const ImportedRows source(session_.context(), plan.types(), [&]() -> ImportedRows::Read {
            rows = std::make_shared<ConvertedRows>(session_.context(), command_, plan,
                                                   rejects_.size_bytes());
            // DuckDB may keep the scan's state after the statement, and so after the upload.
            return [weak = std::weak_ptr(rows)](duckdb::DataChunk& out) { weak.lock()->read(out); };
        });
        const std::string names = joined(plan.columns, ", ", [](const ColumnPlan& column) {
            return sql_identifier(column.name);
        });
        const std::uint64_t count = naming_file(*plan.file, [&] {
            return execute(ImportedRows::insert_text(table_ + " (" + names + ")"));
        });
        if (rows) keep_outcome(plan, *rows);
        return count;
    }

    std::uint64_t read_all(const FilePlan& plan) {
        ConvertedRows rows(session_.context(), command_, plan, rejects_.size_bytes());
        duckdb::DataChunk chunk;
        chunk.Initialize(session_.context(), plan.types());
        std::uint64_t count = 0;
        do {
            chunk.Reset();
            rows.read(chunk);
            count += chunk.size();
        } while (chunk.size() > 0);
        keep_outcome(plan, rows);
        return count;
    }

    void keep_outcome(const FilePlan& plan, ConvertedRows& rows) {
        rejects_.add(rows.rejects());
        for (std::size_t i = 0; i < plan.columns.size(); ++i) {
            TableColumn* const column = find_column(plan.columns[i].name);
            if (column == nullptr) continue;
            column->name_in_file = plan.columns[i].name_in_file;
            if (column->example.IsNull()) column->example = rows.examples()[i];
        }
    }

    void publish() {
        ImportReport report(*session_.context().db, ImportReport::Kind::kColumns);
        for (const TableColumn& column : columns_)
            report.add({column.name, column.type_text, column.example,
                        duckdb::Value::BOOLEAN(is_new_), column.name_in_file});
        report.publish(session_.context());
        rejects_.publish(session_.context());
    }

    std::uint64_t execute(const std::string& text) {
        const auto statement = value_or_raise(session_.prepare(text));
        return value_or_raise(statement->run({}))->affected();
    }

    /// Adds the file's name to an error that lacks it, such as a constraint violation.
    template <class Step>
    static std::invoke_result_t<Step> naming_file(const UploadedFile& file, const Step& step) {
        try {
            return step();
        } catch (const std::exception& thrown) {
            contract::Error error = error_from(duckdb::ErrorData(thrown), {});
            const std::string prefix = printable(file.name) + ": ";
            if (!file.name.empty() && !error.message.starts_with(prefix))
                error.message.insert(0, prefix);
            raise(error);
        }
    }

    DuckSession& session_;
    ImportCommand command_;
    const std::string table_;
    ImportTarget target_;
    bool is_new_ = false;
    std::vector<TableColumn> columns_;
    std::map<std::string, LogicalType> resolved_types_;
    std::set<std::string> warnings_;
    TypeInference inference_;
    ImportReport rejects_;
};

/// Step 1. It runs once.
class ImportStatement final : public contract::Statement {
  public:
    ImportStatement(DuckSession& session, const ImportCommand& command,
                    const duckdb::CopyInfo& copy)
        : session_(session),
          command_(command),
          copy_(copy.Copy()),
          names_(command.names),
          interrupt_count_(session.interrupt_count()) {
        // Report a missing table before the client sends any data. It may still change meanwhile.
        std::ignore = ImportRun(session, command, copy);
        if (names_.empty()) names_.emplace_back();
        upload_.emplace(*session.context().db, [this] {
            if (session_.interrupt_count() != interrupt_count_)
                raise(sqlstate::kQueryCanceled, "canceling statement due to user request");
        });
        upload_->begin_file(names_[0]);
    }

    std::string_view tag() const override { return "COPY"; }
    std::span<const contract::Column> parameters() const override { return kParameters; }
    std::span<const contract::Column> columns() const override { return {}; }

    contract::Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> values) override {
        try {
            if (values.size() != kParameters.size() || !upload_ ||
                session_.transaction() == contract::TransactionState::kNone)
                reject("COPY FROM STDIN requires the PostgreSQL protocol",
                       "Use dlog topic import, psql or a PostgreSQL driver.");
            return std::make_unique<NoRows>(values[0] ? receive(*values[0]) : finish());
        } catch (const std::exception& thrown) {
            upload_.reset();
            session_.note_failure();
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
    }

  private:
    static inline const std::array kParameters = {
        contract::Column{.name = "", .type = contract::Type::kBytes}};

    std::uint64_t receive(std::string_view bytes) {
        if (!bytes.empty() || names_.size() == 1) {
            upload_->append(bytes);
            return 0;
        }
        expect_files(upload_->files().size() < names_.size());
        upload_->end_file();
        upload_->begin_file(names_[upload_->files().size()]);
        return 0;
    }

    std::uint64_t finish() {
        expect_files(upload_->files().size() == names_.size());
        upload_->end_file();
        const auto open = [&](std::size_t i) -> const UploadedFile& {
            upload_->check_cancel();
            return upload_->files()[i];
        };
        const std::uint64_t rows =
            ImportRun(session_, command_, *copy_).run({.count = names_.size(), .open = open});
        upload_.reset();
        return rows;
    }

    static void expect_files(bool is_as_named) {
        if (is_as_named) return;
        raise(sqlstate::kBadCopyFileFormat, "the number of files differs from NAMES",
              "Send one empty CopyData message between two files.");
    }

    DuckSession& session_;
    const ImportCommand command_;
    const duckdb::unique_ptr<duckdb::CopyInfo> copy_;
    std::vector<std::string> names_;
    const std::uint64_t interrupt_count_;
    std::optional<Upload> upload_;
};

/// Also checks that the session may run the command.
duckdb::unique_ptr<duckdb::CopyInfo> parse_import_target(DuckSession& session,
                                                         const ImportCommand& command) {
    // DuckDB parses the names. It does not run the statement.
    const std::string head = "COPY " + command.table + " " + command.columns + " FROM STDIN";
    duckdb::Parser parser(session.context().GetParserOptions());
    parser.ParseQuery(head);
    if (parser.statements.size() != 1 ||
        parser.statements[0]->type != duckdb::StatementType::COPY_STATEMENT)
        raise(sqlstate::kSyntaxError, "syntax error in COPY");
    session.expect_no_failure();
    if (!command.is_dry_run) session.expect_writable("COPY FROM");
    resolve_names(session.context(), *parser.statements[0], SqlOrigin::kClient);
    return std::move(parser.statements[0]->Cast<duckdb::CopyStatement>().info);
}

}  // namespace

std::uint64_t import_files(DuckSession& session, const ImportCommand& command,
                           const ImportFiles& files) {
    return ImportRun(session, command, *parse_import_target(session, command)).run(files);
}

std::unique_ptr<contract::Statement> prepare_import(DuckSession& session,
                                                    const contract::ImportCommand& command) {
    return std::make_unique<ImportStatement>(session, command,
                                             *parse_import_target(session, command));
}

}  // namespace dlog::duck
