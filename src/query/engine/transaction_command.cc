#include "engine/transaction_command.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/result.h"
#include "base/sql_lexer.h"
#include "base/utf8.h"

namespace dlog::engine {
namespace {

using Kind = TransactionCommand::Kind;

constexpr std::array<std::string_view, 4> kLevels = {kSerializable, "repeatable read",
                                                     "read committed", "read uncommitted"};
/// PostgreSQL 15 §13.3.1. A mode stands before those that are its first words.
constexpr std::array<std::pair<std::string_view, bool>, 8> kLockModes = {{
    {"access share", false},
    {"row share", false},
    {"row exclusive", false},
    {"share update exclusive", false},
    {"share row exclusive", true},
    {"share", true},
    {"exclusive", true},
    {"access exclusive", true},
}};
/// PostgreSQL cuts names to so many bytes.
constexpr std::size_t kNameBytesMost = 63;

class Parser {
  public:
    explicit Parser(std::string_view text) : text_(text), lexer_(text), token_(lexer_.next()) {}

    Result<std::optional<TransactionCommand>> parse() {
        DLOG_TRY_ASSIGN(const bool is_command, read_command());
        if (!is_command) return std::nullopt;
        while (token_.is_sign(';')) step();
        if (token_.kind != SqlToken::Kind::kEnd) return std::unexpected(syntax_error());
        return std::move(command_);
    }

  private:
    void step() { token_ = lexer_.next(); }

    /// Takes these words, which have one blank between them, if all of them come next.
    bool take(std::string_view words) {
        SqlLexer lexer = lexer_;
        SqlToken token = token_;
        for (; !words.empty(); token = lexer.next()) {
            const std::size_t end = std::min(words.find(' '), words.size());
            if (!token.is(words.substr(0, end))) return false;
            words.remove_prefix(std::min(end + 1, words.size()));
        }
        lexer_ = lexer;
        token_ = token;
        return true;
    }

    bool take_sign(char sign) {
        if (!token_.is_sign(sign)) return false;
        step();
        return true;
    }

    Error syntax_error() const {
        if (token_.kind == SqlToken::Kind::kEnd)
            return {.sqlstate = "42601", .message = "syntax error at end of input"};
        const auto before = count_characters({text_.data(), token_.text.data()});
        return {.sqlstate = "42601",
                .message = "syntax error at or near \"" + std::string(token_.text) + '"',
                .position = static_cast<std::uint32_t>(before + 1)};
    }

    Result<std::string> read_name() {
        const bool is_word =
            token_.kind == SqlToken::Kind::kWord && (token_.text[0] < '0' || token_.text[0] > '9');
        if (!is_word && token_.kind != SqlToken::Kind::kName)
            return std::unexpected(syntax_error());
        std::string name = token_.value();
        step();
        return name;
    }

    Result<bool> is(Kind kind, std::string_view tag, Result<void> (Parser::*read_rest)()) {
        command_.kind = kind;
        command_.tag = tag;
        DLOG_TRY((this->*read_rest)());
        return true;
    }

    Result<bool> read_command() {
        if (take("begin")) {
            (void)(take("work") || take("transaction"));
            return is(Kind::kBegin, "BEGIN", &Parser::read_modes);
        }
        if (take("start transaction"))
            return is(Kind::kBegin, "START TRANSACTION", &Parser::read_modes);
        if (take("commit") || take("end")) return is(Kind::kCommit, "COMMIT", &Parser::read_end);
        if (take("rollback") || take("abort"))
            return is(Kind::kRollback, "ROLLBACK", &Parser::read_end);
        if (take("savepoint")) return is(Kind::kSavepoint, "SAVEPOINT", &Parser::read_savepoint);
        if (take("release")) {
            take("savepoint");
            return is(Kind::kRelease, "RELEASE", &Parser::read_savepoint);
        }
        if (take("lock")) return is(Kind::kLock, "LOCK TABLE", &Parser::read_lock);
        if (!take("set")) return false;
        if (take("session characteristics as transaction"))
            return is(Kind::kSetDefaults, "SET", &Parser::read_some_modes);
        (void)(take("session") || take("local"));
        if (!take("transaction")) return false;
        return is(Kind::kSetModes, "SET", &Parser::read_some_modes);
    }

    Result<void> read_some_modes() {
        if (token_.is("snapshot"))
            return std::unexpected(
                Error{.sqlstate = "0A000",
                      .message = "a transaction cannot take another one's snapshot"});
        if (token_.kind == SqlToken::Kind::kEnd) return std::unexpected(syntax_error());
        return read_modes();
    }

    Result<void> read_modes() {
        TransactionModes& modes = command_.modes;
        for (bool needs_more = false;; needs_more = take_sign(',')) {
            if (take("isolation level")) {
                const auto level =
                    std::ranges::find_if(kLevels, [&](auto one) { return take(one); });
                if (level == kLevels.end()) return std::unexpected(syntax_error());
                modes.isolation = *level;
            } else if (take("read only")) {
                modes.is_read_only = true;
            } else if (take("read write")) {
                modes.is_read_only = false;
            } else if (take("deferrable")) {
                modes.is_deferrable = true;
            } else if (take("not deferrable")) {
                modes.is_deferrable = false;
            } else {
                return needs_more ? std::unexpected(syntax_error()) : Result<void>();
            }
        }
    }

    Result<void> read_end() {
        if (token_.is("prepared"))
            return std::unexpected(
                Error{.sqlstate = "0A000",
                      .message = "there are no prepared transactions",
                      .hint = "End the transaction in the session that began it."});
        (void)(take("work") || take("transaction"));
        if (command_.kind == Kind::kRollback && take("to")) {
            command_.kind = Kind::kRollbackTo;
            take("savepoint");
            return read_savepoint();
        }
        command_.is_chained = take("and chain");
        if (!command_.is_chained) take("and no chain");
        return {};
    }

    Result<void> read_savepoint() {
        DLOG_TRY_ASSIGN(std::string name, read_name());
        const auto is_inner = [&](std::size_t at) { return (name[at] & 0xC0) == 0x80; };
        std::size_t size = std::min(name.size(), kNameBytesMost);
        while (size > 0 && is_inner(size)) --size;
        command_.savepoint = name.substr(0, size);
        return {};
    }

    Result<void> read_lock() {
        take("table");
        do {
            take("only");
            TransactionCommand::TableName& table = command_.tables.emplace_back();
            do {
                table.schema = std::move(table.name);
                DLOG_TRY_ASSIGN(table.name, read_name());
            } while (take_sign('.'));
            take_sign('*');
        } while (take_sign(','));
        command_.excludes_writers = true;
        if (take("in")) {
            const auto mode =
                std::ranges::find_if(kLockModes, [&](const auto& one) { return take(one.first); });
            if (mode == kLockModes.end() || !take("mode")) return std::unexpected(syntax_error());
            command_.excludes_writers = mode->second;
        }
        take("nowait");
        return {};
    }

    const std::string_view text_;
    SqlLexer lexer_;
    SqlToken token_;
    TransactionCommand command_;
};

}  // namespace

std::string TransactionModes::text() const {
    std::string text;
    if (!isolation.empty()) text += " ISOLATION LEVEL " + isolation;
    if (is_read_only) text += *is_read_only ? " READ ONLY" : " READ WRITE";
    if (is_deferrable) text += *is_deferrable ? " DEFERRABLE" : " NOT DEFERRABLE";
    return text;
}

Result<std::optional<TransactionCommand>> parse_transaction_command(std::string_view text) {
    return Parser(text).parse();
}

}  // namespace dlog::engine
