#include "aws_ini.hpp"

#include <absl/strings/ascii.h>

#include <algorithm>

#include "conclave/base/text.hpp"

namespace conclave::location {
namespace {

constexpr std::string_view ini_blanks = " \t\r\n";

std::string lower_case(std::string_view text) { return absl::AsciiStrToLower(std::string(text)); }

class IniParser {
 public:
  /// False: the line is not valid here.
  [[nodiscard]] bool take(std::string_view raw) {
    const std::string_view line = without_blanks(raw);
    if (line.empty() || line.starts_with('#') || line.starts_with(';')) return true;
    const std::size_t indent = raw.find_first_not_of(ini_blanks);
    if (!name_.empty() && indent > indent_) return continue_setting(line);
    indent_ = indent;
    if (line.starts_with('[')) return begin_section(line);
    const std::size_t separator = line.find_first_of("=:");
    if (section_ == nullptr || separator == 0 || separator == std::string_view::npos) return false;
    name_ = lower_case(without_blanks(line.substr(0, separator)));
    section_->try_emplace(name_, without_blanks(line.substr(separator + 1)));
    return true;
  }

  [[nodiscard]] IniFile finish() && {
    // configparser gives the settings of [DEFAULT], in capitals, to every section.
    if (const auto defaults = file_.extract("DEFAULT"))
      for (auto& [name, section] : file_) section.insert(defaults.mapped().begin(), defaults.mapped().end());
    return std::move(file_);
  }

 private:
  bool begin_section(std::string_view line) {
    const std::size_t end = line.find(']');
    if (end == std::string_view::npos) return false;
    section_ = &file_[std::string(without_blanks(line.substr(1, end - 1)))];
    name_.clear();
    return true;
  }

  /// A line that is indented deeper continues a value, or is a nested setting if the value is empty.
  bool continue_setting(std::string_view line) {
    std::string& value = (*section_)[name_];
    if (!value.empty()) {
      value += "\n" + std::string(line);
      return true;
    }
    const std::size_t equals = line.find('=');
    if (equals == std::string_view::npos) return false;
    section_->try_emplace(name_ + "." + lower_case(without_blanks(line.substr(0, equals))),
                          without_blanks(line.substr(equals + 1)));
    return true;
  }

  IniFile file_;
  IniSection* section_ = nullptr;
  std::string name_;  ///< of the last setting; empty at the start of a section
  std::size_t indent_ = 0;
};

}  // namespace

std::string_view without_blanks(std::string_view text) { return trimmed(text, ini_blanks); }

Result<IniFile> parse_ini(std::string_view bytes, const std::string& path) {
  const auto text = decode_text(bytes, path);
  if (!text) return fail(Errc::invalid_argument, text.error().context);
  IniParser parser;
  std::size_t number = 1;
  for (std::size_t at = 0; at < text->size(); ++number) {
    const std::size_t end = std::min(text->find('\n', at), text->size());
    if (!parser.take(std::string_view(*text).substr(at, end - at)))
      return fail(Errc::invalid_argument, path + ":" + std::to_string(number) + ": expected [SECTION], or NAME = VALUE below one");
    at = end + 1;
  }
  return std::move(parser).finish();
}

std::optional<std::vector<std::string>> split_words(std::string_view text) {
  std::vector<std::string> words;
  bool in_word = false;
  char quote = '\0';
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char character = text[at];
    if (quote == '\0' && ini_blanks.find(character) != std::string_view::npos) {
      in_word = false;
      continue;
    }
    if (!std::exchange(in_word, true)) words.emplace_back();
    if (character == '\\' && quote != '\'') {
      if (++at == text.size()) return std::nullopt;
      if (quote == '"' && text[at] != '"' && text[at] != '\\') words.back() += '\\';
      words.back() += text[at];
    } else if (quote == '\0' && (character == '"' || character == '\'')) {
      quote = character;
    } else if (character == quote) {
      quote = '\0';
    } else {
      words.back() += character;
    }
  }
  if (quote != '\0') return std::nullopt;
  return words;
}

}  // namespace conclave::location
