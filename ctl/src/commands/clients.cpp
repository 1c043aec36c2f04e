#include <absl/strings/escaping.h>

#include <algorithm>
#include <array>
#include <cstdio>

#include "commands.hpp"
#include "conclave/json/parse.hpp"
#include "diagnosis.hpp"
#include "print.hpp"

namespace conclave::ctl {
namespace {

constexpr std::array client_texts{"member", "protocol", "address", "user"};
constexpr std::array client_numbers{"requests", "bytes_in", "bytes_out", "watches", "leases"};

std::uint64_t number_of_client(const Json& client, const char* field) { return client.value(field, std::uint64_t{0}); }

Result<Json> clients_of(const Session& session, const DiagnosedMember& member) {
  const auto reply = call_diagnosed(session, member, {protocol::OperatorRequest::Action::clients});
  if (!reply) return fail(reply.error());
  Json list = parse_json<Json>(reply->json, nullptr, false);
  if (!list.contains("clients") || !list["clients"].is_array())
    return fail(Errc::malformed, "the member's response lists no clients");
  return list;
}

void print_clients(const std::vector<Json>& clients) {
  std::vector<std::vector<std::string>> rows{
      {"MEMBER", "PROTOCOL", "ADDRESS", "USER", "REQUESTS", "BYTES-IN", "BYTES-OUT", "WATCHES", "LEASES"}};
  for (const Json& client : clients) {
    std::vector<std::string>& row = rows.emplace_back();
    for (const char* const field : client_texts) {
      const std::string text = client.value(field, "");
      row.push_back(text.empty() ? "-" : absl::Utf8SafeCHexEscape(text));
    }
    for (const char* const field : client_numbers) row.push_back(std::to_string(number_of_client(client, field)));
  }
  print_table(rows);
}

int run_clients(const Session& session) {
  const auto diagnosis = get_diagnosis(session, {.needs_advice = false});
  if (!diagnosis) return report(diagnosis.error());
  std::vector<Json> clients;
  Json unreachable = Json::array();
  std::uint64_t total = 0;
  for (const DiagnosedMember& member : diagnosis->members) {
    const auto list = clients_of(session, member);
    if (!list) {
      unreachable.push_back(member.name);
      program::print_error("conclavectl", "the clients of " + member.name + " are unknown: " + list.error().context);
      continue;
    }
    total += number_of_client(*list, "total");
    for (const Json& client : (*list)["clients"]) clients.emplace_back(Json{{"member", member.name}}).update(client);
  }
  std::ranges::stable_sort(clients, std::greater(), [](const Json& client) {
    return std::pair(number_of_client(client, "bytes_in") + number_of_client(client, "bytes_out"),
                     number_of_client(client, "requests"));
  });
  if (session.json()) {
    print_json({{"clients", clients}, {"total", total}, {"unreachable", unreachable}});
  } else {
    print_clients(clients);
    if (total > clients.size()) std::puts(("and " + std::to_string(total - clients.size()) + " lighter clients").c_str());
  }
  return unreachable.empty() ? exit_ok : exit_error;
}

}  // namespace

void add_clients(CLI::App& app, Run& run) {
  CLI::App* clients = app.add_subcommand("clients", "List the clients of all members, heaviest first; needs the role root");
  clients->footer("Requests and bytes are those of the last minute. It exits with code 1 if a member's clients are unknown.");
  clients->callback([&run] { run = [](Session& session) { return run_clients(session); }; });
}

}  // namespace conclave::ctl
