#include "statements/grants/statement.h"

#include <algorithm>
#include <initializer_list>
#include <set>
#include <utility>

#include "access/rule.h"
#include "base/ascii.h"
#include "base/result.h"
#include "base/sql_literal.h"
#include "base/sql_reader.h"
#include "base/sqlstate.h"
#include "schema/sql_parts.h"

namespace dlog::grants {

using contract::Error;
using contract::Result;

namespace {

constexpr std::size_t kNamesMax = 1000;
constexpr std::size_t kNameBytesMax = 1000;
constexpr std::size_t kPasswordBytesMax = 1024;

using Words = std::initializer_list<std::string_view>;

std::unexpected<Error> unsupported(std::string message, std::string hint = {}) {
    return contract::fail(sqlstate::kFeatureNotSupported, std::move(message), std::move(hint));
}

std::unexpected<Error> too_many_names() {
    return contract::fail(sqlstate::kProgramLimitExceeded, "a list has more than 1000 names");
}

std::unexpected<Error> no_delegation() {
    return unsupported(
        "delegating privileges is not supported",
        "Only users who may alter the cluster can grant privileges: ALTER ROLE ... SUPERUSER.");
}

/// Detects the hashes that psql and pg_dumpall send instead of a password.
bool is_hash(std::string_view password) {
    constexpr std::size_t kMd5Bytes = 35;
    return password.starts_with("SCRAM-SHA-256$") ||
           (password.starts_with("md5") && password.size() == kMd5Bytes &&
            password.find_first_not_of("0123456789abcdef", 3) == std::string_view::npos);
}

/// Maps lowercase privilege names to the flags in `to`, according to the statement's target.
Result<void> set_privileges(const std::set<std::string>& names, bool is_sequence, Privileges& to) {
    const bool is_table = to.target < Target::kSchema;
    int write_count = 0;
    for (const std::string& name : names) {
        const auto is = [&](Words words) { return std::ranges::count(words, name) > 0; };
        if (name == "all") {
            to.has_read = to.has_write = is_table;
            to.has_create = to.target == Target::kSchema;
            to.has_common = !is_table;
        } else if (is_table && is({"select", "references"})) {
            to.has_read = true;
        } else if (is_table && (name == "usage" || (is_sequence && name == "update"))) {
            if (!is_sequence)
                return contract::fail(sqlstate::kInvalidGrantOperation,
                                      "invalid privilege type USAGE for table",
                                      "Write ON SEQUENCE.");
            to.has_read = to.has_write = true;
        } else if (is_table && is({"insert", "update", "delete", "truncate"})) {
            to.has_write = true;
            if (name != "truncate") ++write_count;
        } else if (to.target == Target::kSchema && name == "create") {
            to.has_create = true;
        } else if (!is_table && is({"usage", "connect", "temp", "temporary", "execute"})) {
            to.has_common = true;
        } else if (!is_table || name != "trigger") {
            return contract::fail(sqlstate::kInvalidGrantOperation,
                                  "invalid privilege type " + upper_ascii(name) + " here");
        }
    }
    to.has_part_of_write =
        to.has_write && !is_sequence && write_count < 3 && !names.contains("all");
    return {};
}

class Parser {
  public:
    explicit Parser(std::string_view text) : text_(text), reader_(text) {}

    Result<std::optional<Statement>> parse() {
        DLOG_TRY_ASSIGN(std::optional<Statement> statement, read_statement());
        if (!statement) return statement;
        if (text_.size() > kStatementBytesMax) {
            return contract::fail(sqlstate::kProgramLimitExceeded, "the statement is too long");
        }
        (void)reader_.take_sign(';');
        if (!reader_.is_at_end()) return wrong();
        return statement;
    }

  private:
    Result<std::optional<Statement>> read_statement() {
        if (take("grant")) return read_grant(true);
        if (take("revoke")) return read_grant(false);
        if (reader_.take({"alter", "default", "privileges"})) return read_default_privileges();
        if (reader_.take({"drop", "owned", "by"})) return read_drop(true);
        const SqlToken verb = reader_.peek();
        if (!take_any({"create", "alter", "drop"})) return std::nullopt;
        if (SqlReader(reader_).take({"user", "mapping"})) return std::nullopt;
        const bool is_user = reader_.peek().is("user");
        if (!take_any({"role", "user", "group"})) return std::nullopt;
        if (verb.is("drop")) return read_drop(false);
        may_have_password_ = true;
        return read_role(verb.is("create"), is_user);
    }

    bool take(std::string_view word) { return reader_.take({word}); }
    bool take_any(Words words) {
        return std::ranges::any_of(words, [this](std::string_view word) { return take(word); });
    }

    [[nodiscard]] std::unexpected<Error> wrong() const {
        std::string place = "at end of input";
        if (!reader_.is_at_end()) {
            place = may_have_password_
                        ? "in the options of a role"
                        : "at or near \"" + std::string(reader_.peek().text.substr(0, 100)) + "\"";
        }
        return contract::fail(sqlstate::kSyntaxError, "syntax error " + place);
    }

    /// Folds a name without quotes to lower case.
    Result<std::string> read_name() {
        const SqlToken token = reader_.peek();
        if (!reader_.take_name()) return wrong();
        if (token.text.size() > kNameBytesMax) {
            return contract::fail(sqlstate::kNameTooLong, "a name is too long");
        }
        return token.value();
    }

    Result<std::string> read_role_name() {
        if (take_any({"current_user", "session_user", "current_role"})) return std::string();
        DLOG_TRY_ASSIGN(std::string name, read_name());
        return name == "public" ? std::string(access::kEveryUser) : name;
    }

    /// Parses a list of names of one kind. Skips the argument types of functions.
    Result<void> read_objects(std::string_view kind, Privileges& to) {
        const std::size_t parts_max = kind == "schema" || kind == "database" ? 1 : 3;
        to.kind = kind;
        do {
            if (to.names.size() == kNamesMax) return too_many_names();
            Names& parts = to.names.emplace_back();
            do {
                DLOG_TRY_ASSIGN(parts.emplace_back(), read_name());
            } while (parts.size() < parts_max && reader_.take_sign('.'));
            if (kind == "function") (void)schema::take_bracketed(reader_);
        } while (reader_.take_sign(','));
        return {};
    }

    Result<std::string> read_grantee() {
        (void)take("group");
        return read_role_name();
    }

    Result<Names> read_list(Result<std::string> (Parser::*read_one)()) {
        Names names;
        do {
            if (names.size() == kNamesMax) return too_many_names();
            DLOG_TRY_ASSIGN(names.emplace_back(), (this->*read_one)());
        } while (reader_.take_sign(','));
        return names;
    }

    /// Parses a privilege, or the name of a role that is being granted.
    Result<std::string> read_granted() {
        if (reader_.take({"all", "privileges"})) return "all";
        DLOG_TRY_ASSIGN(std::string name, read_name());
        if (!reader_.peek().is_sign('(')) return name;
        return unsupported("column privileges are not supported");
    }

    /// Parses TO or FROM, the grantee list and any trailing clauses.
    Result<Names> read_grantees(bool is_grant) {
        if (!take(is_grant ? "to" : "from")) return wrong();
        DLOG_TRY_ASSIGN(Names names, read_list(&Parser::read_grantee));
        if (is_grant && take("with")) return no_delegation();
        if (reader_.take({"granted", "by"})) DLOG_TRY(read_role_name());
        if (!is_grant) (void)take_any({"cascade", "restrict"});
        return names;
    }

    /// Returns true if the objects are sequences.
    Result<bool> read_target(Privileges& to) {
        if (take("all")) {
            to.target = Target::kAllFunctions;
            if (take("tables")) {
                to.target = Target::kAllTables;
            } else if (take("sequences")) {
                to.target = Target::kAllSequences;
            } else if (!take_any({"functions", "procedures", "routines"})) {
                return wrong();
            }
            if (!reader_.take({"in", "schema"})) return wrong();
            DLOG_TRY(read_objects("schema", to));
            return to.target == Target::kAllSequences;
        }
        // A table may have a name such as `type`.
        SqlReader ahead = reader_;
        ahead.skip();
        const SqlToken& second = ahead.peek();
        const bool has_kind =
            second.kind != SqlToken::Kind::kSign && !second.is("to") && !second.is("from");
        const bool is_schema = has_kind && take("schema");
        if (is_schema || (has_kind && take("database"))) {
            to.target = Target::kSchema;
            DLOG_TRY(read_objects(is_schema ? "schema" : "database", to));
            return false;
        }
        const bool is_type = has_kind && take_any({"type", "domain"});
        if (is_type || (has_kind && take_any({"function", "procedure", "routine"}))) {
            to.target = Target::kObjects;
            DLOG_TRY(read_objects(is_type ? "type" : "function", to));
            return false;
        }
        if (has_kind && take("language")) {
            to.target = Target::kOther;
            while (!reader_.is_at_end() && !reader_.peek().is(to.is_grant ? "to" : "from"))
                reader_.skip();
            return false;
        }
        const bool is_sequence = has_kind && take("sequence");
        if (!is_sequence) (void)take("table");
        DLOG_TRY(read_objects("relation", to));
        return is_sequence;
    }

    Result<Statement> read_grant(bool is_grant) {
        if (reader_.take({"grant", "option"}) || reader_.take({"admin", "option"}))
            return no_delegation();
        DLOG_TRY_ASSIGN(Names granted, read_list(&Parser::read_granted));
        if (!take("on")) {
            DLOG_TRY_ASSIGN(Names members, read_grantees(is_grant));
            return Statement{is_grant ? "GRANT ROLE" : "REVOKE ROLE",
                             Membership{is_grant, std::move(granted), std::move(members)}};
        }
        Privileges privileges{.is_grant = is_grant};
        DLOG_TRY_ASSIGN(const bool is_sequence, read_target(privileges));
        DLOG_TRY(set_privileges({granted.begin(), granted.end()}, is_sequence, privileges));
        DLOG_TRY_ASSIGN(privileges.grantees, read_grantees(is_grant));
        return Statement{is_grant ? "GRANT" : "REVOKE", std::move(privileges)};
    }

    Result<Statement> read_default_privileges() {
        Privileges privileges{.target = Target::kFutureObjects};
        for (int clause = 0; clause < 2; ++clause) {
            // FOR ROLE is ignored: tables have no owner, so the privileges apply to all tables.
            if (reader_.take({"for", "role"}) || reader_.take({"for", "user"}))
                DLOG_TRY(read_list(&Parser::read_role_name));
            if (reader_.take({"in", "schema"})) DLOG_TRY(read_objects("schema", privileges));
        }
        if (privileges.names.empty()) privileges.names = {{"public"}};
        privileges.is_grant = take("grant");
        if (!privileges.is_grant && !take("revoke")) return wrong();
        if (reader_.take({"grant", "option"})) return no_delegation();
        DLOG_TRY_ASSIGN(const Names granted, read_list(&Parser::read_granted));
        if (!take("on")) return wrong();
        if (take("tables")) {
            privileges.target = Target::kFutureTables;
        } else if (take("sequences")) {
            privileges.target = Target::kFutureSequences;
        } else if (!take_any({"functions", "routines", "types"})) {
            return wrong();
        }
        DLOG_TRY(set_privileges({granted.begin(), granted.end()},
                                privileges.target == Target::kFutureSequences, privileges));
        DLOG_TRY_ASSIGN(privileges.grantees, read_grantees(privileges.is_grant));
        return Statement{"ALTER DEFAULT PRIVILEGES", std::move(privileges)};
    }

    Result<Statement> read_drop(bool is_only_rules) {
        DropRoles drop{.may_be_missing = reader_.take({"if", "exists"}),
                       .is_only_rules = is_only_rules};
        DLOG_TRY_ASSIGN(drop.names, read_list(&Parser::read_role_name));
        if (is_only_rules) (void)take_any({"cascade", "restrict"});
        return Statement{is_only_rules ? "DROP OWNED" : "DROP ROLE", std::move(drop)};
    }

    Result<std::string> read_password() {
        if (take("null")) return std::string();
        if (reader_.is_at_end()) return wrong();
        SqlLexer rest({reader_.peek().text.data(), text_.data() + text_.size()});
        if (rest.next().kind != SqlToken::Kind::kString || rest.open() != 0) return wrong();
        if (!decode_literal(reader_.peek().text)) return wrong();
        std::string password = reader_.peek().value();
        reader_.skip();
        if (password.size() > kPasswordBytesMax) {
            return contract::fail(sqlstate::kProgramLimitExceeded, "the password is too long");
        }
        if (!is_hash(password)) return password;
        return unsupported(
            "a password cannot be set by its hash",
            "Send the password itself on an encrypted connection, or use `dlog user add`.");
    }

    /// Rejects role options that the cluster cannot enforce.
    Result<void> read_limit() {
        if (reader_.take({"connection", "limit"})) {
            if (reader_.take_sign('-') && take("1")) return {};
            return unsupported("per-role connection limits are not supported",
                               "See max.connections.per.ip.");
        }
        if (reader_.take({"valid", "until"})) {
            const bool is_for_ever = reader_.peek().value() == "infinity";
            reader_.skip();
            if (is_for_ever) return {};
            return unsupported("passwords do not expire",
                               "For expiring credentials, use `dlog token create`.");
        }
        if (take("noinherit")) return unsupported("members always inherit their roles' privileges");
        if (take_any({"createrole", "admin"})) return no_delegation();
        if (take("rename")) return unsupported("a role cannot be renamed", "Create another one.");
        if (take_any({"set", "reset", "in"})) {
            return unsupported(
                "per-role settings are not supported",
                "A client can send settings when it connects: options=-c name=value.");
        }
        return wrong();
    }

    Result<void> read_option(RoleOptions& to) {
        const SqlToken word = reader_.peek();
        if (take_any({"login", "nologin"})) {
            to.can_login = word.is("login");
        } else if (take_any({"superuser", "nosuperuser"})) {
            to.is_super = word.is("superuser");
        } else if (take("password") || reader_.take({"encrypted", "password"})) {
            DLOG_TRY_ASSIGN(to.password, read_password());
        } else if (take_any({"createdb", "replication", "bypassrls"})) {
            if (to.ignored_options.size() < 3) to.ignored_options.push_back(upper_ascii(word.text));
        } else if (to.is_new && (reader_.take({"in", "role"}) || reader_.take({"in", "group"}))) {
            DLOG_TRY_ASSIGN(to.roles, read_list(&Parser::read_name));
        } else if (to.is_new && take_any({"role", "user"})) {
            DLOG_TRY_ASSIGN(to.members, read_list(&Parser::read_role_name));
        } else if (!take_any(
                       {"inherit", "nocreatedb", "nocreaterole", "noreplication", "nobypassrls"})) {
            return read_limit();
        }
        return {};
    }

    Result<Statement> read_role(bool is_new, bool is_user) {
        RoleOptions options{.is_new = is_new};
        DLOG_TRY_ASSIGN(options.name, read_role_name());
        const bool is_added = !is_new && reader_.take({"add", "user"});
        if (is_added || (!is_new && reader_.take({"drop", "user"}))) {
            DLOG_TRY_ASSIGN(Names members, read_list(&Parser::read_role_name));
            return Statement{"ALTER ROLE",
                             Membership{is_added, {options.name}, std::move(members)}};
        }
        if (is_new) options.can_login = is_user;
        (void)take("with");
        while (!reader_.is_at_end() && !reader_.peek().is_sign(';')) DLOG_TRY(read_option(options));
        return Statement{is_new ? "CREATE ROLE" : "ALTER ROLE", std::move(options)};
    }

    const std::string_view text_;
    SqlReader reader_;
    bool may_have_password_ = false;
};

}  // namespace

Result<std::optional<Statement>> parse_statement(std::string_view text) {
    return Parser(text).parse();
}

std::string without_password(std::string_view text) {
    // Searches characters, not tokens: the statement may be malformed or inside a string literal.
    constexpr std::string_view kWord = "password";
    const std::string lower = lower_ascii(text);
    SqlReader reader(text);
    const bool is_change = reader.take({"create"}) || reader.take({"alter"});
    const bool is_about_role =
        is_change && (reader.take({"role"}) || reader.take({"user"}) || reader.take({"group"}));
    // A role statement is truncated at its first string literal, whatever its options are.
    std::size_t end =
        is_about_role ? std::min(lower.find_first_of("'$"), lower.size()) : lower.size();
    for (std::size_t at = lower.find(kWord); at < end; at = lower.find(kWord, at + 1)) {
        const std::size_t behind = at + kWord.size();
        const SqlToken next = SqlLexer(text.substr(behind)).next();
        if (is_about_role || next.kind == SqlToken::Kind::kString) end = behind;
    }
    if (end == text.size()) return std::string(text);
    return std::string(text.substr(0, end)) + " ...";
}

}  // namespace dlog::grants
