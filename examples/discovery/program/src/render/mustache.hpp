#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "conclave/base/result.hpp"

/// Mustache as the required modules of its specification define it. Decision 0180 lists the additions.
namespace conclave::discovery::mustache {

struct Value;
using List = std::vector<Value>;
/// Fields with fixed names. A dot in a tag separates a field from a field of its value.
using Record = std::vector<std::pair<std::string, Value>>;
/// Entries that users named. The rest of a tag, with its dots, names one entry.
using Table = std::map<std::string, Value, std::less<>>;

/// Copies share their lists, records and tables. Null, false, the empty string and the empty list are false in a section.
struct Value {
  std::variant<std::monostate, bool, std::string, std::shared_ptr<const List>, std::shared_ptr<const Record>,
               std::shared_ptr<const Table>>
      content;
};
/// Clang must instantiate the variant's members before a pair asks whether a Value can be constructed, or the two recurse.
inline const Value null_value{};
[[nodiscard]] Value text(std::string content);
[[nodiscard]] Value flag(bool content);
[[nodiscard]] Value list(List content);
[[nodiscard]] Value record(Record content);
[[nodiscard]] Value table(Table content);

struct Source {
  std::string name;  ///< for messages
  std::string text;
};
/// Returns the partial with this name, or nothing if there is none.
using PartialLoader = std::function<Result<std::optional<Source>>(const std::string& name)>;
/// Appends the escaped form of a value to the output.
using Escape = void (*)(std::string& output, std::string_view value);

struct Rendered {
  std::string text;
  /// One "FILE:LINE: cause" for each tag whose name was not found. A name that has an inverted section is optional.
  std::vector<std::string> missing;
};

/// A parsed template with its partials. Copies are cheap.
class Template {
 public:
  /// Errors: invalid_argument, "FILE:LINE: cause"; those of `load`.
  [[nodiscard]] static Result<Template> parse(const Source& source, const PartialLoader& load = {});

  /// Within a list, `first` and `last` tell the position. Errors: invalid_argument if partials include each other without end.
  [[nodiscard]] Result<Rendered> render(const Value& data, Escape escape) const;

  /// The names in all variable and section tags.
  [[nodiscard]] const std::set<std::string>& names() const;
  [[nodiscard]] bool uses(const std::string& name) const { return names().contains(name); }
  [[nodiscard]] bool has_inverted_section(const std::string& name) const;

 private:
  struct Parsed;
  class Run;
  Template() = default;

  std::shared_ptr<const Parsed> parsed_;
};

}  // namespace conclave::discovery::mustache
