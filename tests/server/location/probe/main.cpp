/// location_probe PLACE ENDPOINT: calls one location as its input says, so that tests can use it in an environment of their choice.
///
/// Each input line has tab-separated fields: "list PREFIX AFTER", "versions PREFIX AFTER", "put NAME TEXT", "get NAME" or
/// "remove NAME". Each output line is "ok" or "error" and the result. The first line is the result of opening. SIGTERM ends the
/// call that is under way.
#include <csignal>
#include <iostream>
#include <sstream>

#include "conclave/location/location.hpp"

namespace {

using conclave::Result;

std::atomic<bool> over = false;

Result<std::string> without_value(const Result<void>& result) {
  return result ? Result<std::string>("") : conclave::fail(result.error());
}

Result<std::string> call(conclave::location::Location& store, const std::string& line) {
  std::istringstream fields(line);
  std::string verb;
  std::string first;
  std::string second;
  for (std::string* field : {&verb, &first, &second}) std::getline(fields, *field, '\t');
  if (verb == "put") return without_value(store.put(first, second));
  if (verb == "get") return store.get(first);
  if (verb == "remove") return without_value(store.remove(first));
  if (verb == "folders")
    return store.list_folders(first).transform([](const auto& names) {
      std::string joined;
      for (const std::string& name : names) joined += name + "\t";
      return joined;
    });
  const auto files = store.list_files(first, second);
  if (!files) return conclave::fail(files.error());
  std::string text;
  for (const auto& file : *files)
    text += file.name + "\t" + (verb == "versions" ? file.version : std::to_string(file.bytes)) + "\t";
  return text;
}

void print(const Result<std::string>& result) {
  std::cout << (result ? "ok\t" + *result : "error\t" + result.error().message()) << '\n' << std::flush;
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 3) return 2;
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGTERM, [](int) { over = true; });
  const auto store = conclave::location::open_location(arguments[1], arguments[2], &over);
  if (!store) {
    print(conclave::fail(store.error()));
    return 1;
  }
  print(std::string());
  for (std::string line; std::getline(std::cin, line);) print(call(**store, line));
}
