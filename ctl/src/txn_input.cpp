#include "txn_input.hpp"

#include <absl/strings/ascii.h>

#include <map>
#include <utility>

#include "conclave/base/hex.hpp"
#include "conclave/base/parse_number.hpp"
#include "recipe_keys.hpp"

namespace conclave::ctl {
namespace {

Unexpected bad(const std::string& text) { return fail(Errc::invalid_argument, text); }

/// A quoted part that starts at `at`, which is left behind its end.
Result<std::string> read_quoted(const std::string& line, std::size_t& at) {
  const char quote = line[at++];
  std::string text;
  for (; at < line.size(); ++at) {
    char c = line[at];
    if (c == quote) {
      ++at;
      return text;
    }
    if (c == '\\' && quote == '"' && at + 1 < line.size()) {
      c = line[++at];
      if (c == 'n')
        c = '\n';
      else if (c == 't')
        c = '\t';
      else if (c == 'x' && at + 2 < line.size() && from_hex(absl::AsciiStrToLower(line.substr(at + 1, 2)))) {
        c = from_hex(absl::AsciiStrToLower(line.substr(at + 1, 2)))->front();
        at += 2;
      }
    }
    text.push_back(c);
  }
  return bad("missing closing quote in: " + line);
}

bool is_blank(char c) { return c == ' ' || c == '\t' || c == '\r'; }

/// Flags (--name, --name=value) taken out of the words.
std::map<std::string, std::string> take_flags(std::vector<std::string>& words) {
  std::map<std::string, std::string> flags;
  std::erase_if(words, [&](const std::string& word) {
    if (word.size() < 3 || word.compare(0, 2, "--") != 0) return false;
    const std::size_t equals = word.find('=');
    flags[word.substr(2, equals == std::string::npos ? equals : equals - 2)] =
        equals == std::string::npos ? "true" : word.substr(equals + 1);
    return true;
  });
  return flags;
}

/// A flag with another value than true or false stays, so that finish() refuses it.
bool take(std::map<std::string, std::string>& flags, const std::string& name) {
  const auto flag = flags.find(name);
  if (flag == flags.end() || (flag->second != "true" && flag->second != "false")) return false;
  return flags.extract(flag).mapped() == "true";
}

Result<Op> finish(Op op, const std::map<std::string, std::string>& left) {
  if (!left.empty()) return bad("unknown flag --" + left.begin()->first);
  return op;
}

Result<Op> parse_put(std::vector<std::string> words, std::map<std::string, std::string> flags) {
  if (words.size() != 3) return bad("expected: put KEY VALUE");
  PutOp op;
  op.key = words[1];
  op.value = words[2];
  op.want_previous = take(flags, "prev-kv");
  op.ignore_value = take(flags, "ignore-value");
  op.ignore_lease = take(flags, "ignore-lease");
  op.sequence = take(flags, "sequence");
  if (const auto lease = flags.find("lease"); lease != flags.end()) {
    const auto id = parse_number(lease->second, "--lease");
    if (!id) return fail(id.error());
    op.lease = LeaseId(*id);
    flags.erase(lease);
  }
  return finish(op, flags);
}

Result<Keys> parse_keys(const std::vector<std::string>& words, std::map<std::string, std::string>& flags) {
  if (words.size() < 2 || words.size() > 3) return bad(words[0] + " expects KEY or KEY END");
  const bool prefix = take(flags, "prefix");
  const bool from_key = take(flags, "from-key");
  if ((prefix && from_key) || ((prefix || from_key) && words.size() == 3))
    return bad(words[0] + " takes only one of END, --prefix and --from-key");
  return select_keys(words[1], words.size() == 3 ? words[2] : std::string(), prefix, from_key);
}

enum class TxnPart : std::uint8_t { comparisons, success, failure, end };

Result<void> add_line(Txn& txn, TxnPart part, bool has_else, const std::string& line) {
  if (part == TxnPart::end) return bad("the transaction has already ended at its third blank line");
  if (part == TxnPart::comparisons)
    return parse_compare(line).transform([&](Compare compare) { txn.when(std::move(compare)); });
  auto op = parse_op(line);
  if (!op) return fail(op.error());
  if (part == TxnPart::success) return txn.then(std::move(*op)), Result<void>();
  if (txn.compares.empty()) return bad("this operation would never run: it is in the else branch, and there is no comparison");
  if (txn.success.empty() && !has_else)
    return bad("this operation would run only if a comparison is false; remove a blank line, or put the line 'else' before it");
  txn.otherwise(std::move(*op));
  return {};
}

}  // namespace

Keys select_keys(const std::string& key, const std::string& range_end, bool prefix, bool from_key) {
  if (prefix) return Keys::prefix(key);
  if (from_key) return Keys::from(key);
  return range_end.empty() ? Keys::one(key) : Keys::range(key, range_end);
}

Result<std::uint64_t> parse_number(const std::string& text, const std::string& what) {
  if (const auto number = parse_whole_number<std::uint64_t>(text)) return *number;
  return bad(what + ": '" + text + "' is not a whole number");
}

Result<std::vector<std::string>> split_words(const std::string& line) {
  std::vector<std::string> words;
  for (std::size_t at = 0; at < line.size();) {
    if (is_blank(line[at])) {
      ++at;
      continue;
    }
    std::string word;
    while (at < line.size() && !is_blank(line[at])) {
      if (line[at] != '"' && line[at] != '\'') {
        word.push_back(line[at++]);
        continue;
      }
      auto quoted = read_quoted(line, at);
      if (!quoted) return fail(quoted.error());
      word += *quoted;
    }
    words.push_back(std::move(word));
  }
  return words;
}

Result<Compare> parse_compare(const std::string& line) {
  static const std::map<std::string, Compare::Target> targets = {
      {"version", Compare::Target::version}, {"ver", Compare::Target::version}, {"create", Compare::Target::create},
      {"c", Compare::Target::create},        {"mod", Compare::Target::mod},     {"m", Compare::Target::mod},
      {"value", Compare::Target::value},     {"val", Compare::Target::value},   {"lease", Compare::Target::lease},
      {"exists", Compare::Target::existence}};
  static const std::map<std::string, Compare::Relation> relations = {{"=", Compare::Relation::equal},
                                                                     {"!=", Compare::Relation::not_equal},
                                                                     {"<", Compare::Relation::less},
                                                                     {">", Compare::Relation::greater}};
  const std::size_t open = line.find('(');
  if (open == std::string::npos) return bad("expected a comparison such as mod(\"k\") = \"3\", got: " + line);
  const std::size_t first = line.find_first_not_of(" \t");
  const auto target = targets.find(line.substr(first, open - first));
  if (target == targets.end())
    return bad("'" + line.substr(first, open - first) +
               "' is not a comparison target; use version, create, mod, value, lease or exists");
  std::size_t at = open + 1;
  if (at >= line.size() || (line[at] != '"' && line[at] != '\'')) return bad("the key of a comparison must be quoted: " + line);
  auto key = read_quoted(line, at);
  if (!key) return fail(key.error());
  if (at >= line.size() || line[at] != ')') return bad("')' is missing in: " + line);
  const auto rest = split_words(line.substr(at + 1));
  if (!rest) return fail(rest.error());
  if (rest->size() != 2) return bad("expected a comparison such as mod(\"k\") = \"3\", got: " + line);
  const auto relation = relations.find(rest->front());
  if (relation == relations.end()) return bad("'" + rest->front() + "' is not a comparison operator; use =, !=, < or >");
  Compare compare{Keys::one(std::move(*key)), target->second, relation->second, 0, {}};
  if (target->second == Compare::Target::value) {
    compare.value = rest->back();
    return compare;
  }
  const auto number = parse_number(rest->back(), target->first);
  if (!number) return fail(number.error());
  compare.number = *number;
  return compare;
}

Result<Op> parse_op(const std::string& line) {
  auto words = split_words(line);
  if (!words) return fail(words.error());
  auto flags = take_flags(*words);
  if (words->empty()) return bad("expected put, get or del in: " + line);
  const std::string verb = words->front();
  if (verb == "put") return parse_put(std::move(*words), std::move(flags));
  if (verb != "get" && verb != "del") return bad("'" + verb + "' is not an operation; use put, get or del");
  auto keys = parse_keys(*words, flags);
  if (!keys) return fail(keys.error());
  if (verb == "del") {
    if (recipe_keys::includes_in_passing(*keys, recipe_keys::prefix))
      return bad(std::string("del would also delete the locks, queues and jobs under ") + recipe_keys::prefix +
                 "; choose a narrower range");
    const bool previous = take(flags, "prev-kv");
    return finish(DeleteOp{std::move(*keys), previous}, flags);
  }
  RangeOp range;
  range.keys = std::move(*keys);
  range.keys_only = take(flags, "keys-only");
  range.count_only = take(flags, "count-only");
  if (const auto limit = flags.find("limit"); limit != flags.end()) {
    const auto number = parse_number(limit->second, "--limit");
    if (!number) return fail(number.error());
    range.limit = *number;
    flags.erase(limit);
  }
  return finish(std::move(range), flags);
}

Result<Txn> read_txn(std::istream& input) {
  Txn txn;
  TxnPart part = TxnPart::comparisons;
  bool has_else = false;
  int number = 0;
  for (std::string line; std::getline(input, line);) {
    ++number;
    const auto text = absl::StripAsciiWhitespace(line);
    if (text.empty()) {
      if (part != TxnPart::end) part = static_cast<TxnPart>(std::to_underlying(part) + 1);
    } else if (text == "else" && !has_else && txn.failure.empty()) {
      part = TxnPart::failure;
      has_else = true;
    } else if (const auto added = add_line(txn, part, has_else, line); !added) {
      return bad("line " + std::to_string(number) + ": " + added.error().context);
    }
  }
  return txn;
}

}  // namespace conclave::ctl
