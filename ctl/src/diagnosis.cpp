#include "diagnosis.hpp"

#include <algorithm>
#include <future>
#include <thread>

#include "conclave/credentials.hpp"
#include "conclave/operator_call.hpp"

namespace conclave::ctl {
namespace {

using MemberAction = protocol::OperatorRequest::Action;

/// No pause and no dead machine may take more than this part of the limit, so that two looks fit into it.
constexpr int parts_of_limit = 5;
/// Looks that may begin after Inquiry::wait, only to confirm an advice.
constexpr int late_looks_max = 3;

Result<protocol::OperatorReply> call_endpoint(const Session& session, const std::string& endpoint,
                                              protocol::OperatorRequest request, const Deadline& limit) {
  const ClientOptions options = session.options();
  const auto password = options.password_file.empty() ? options.password : read_password(options.password_file);
  if (!password) return fail(password.error());
  request.user = options.user;
  request.password = *password;
  return call_member(endpoint, options.tls, request, limit.left());
}

/// One look at the cluster. The result is a request only if the limit has passed during that request.
advice::Word look_at_cluster(const Session& session, advice::Evidence evidence, const Inquiry& inquiry, const Deadline& limit) {
  evidence.orders_recovery = inquiry.orders_recovery;
  for (;;) {
    advice::Word word = advice::last_word(evidence);
    if (const auto* describe = std::get_if<advice::Describe>(&word)) {
      const milliseconds timeout = std::min({session.timeout(), inquiry.limit / parts_of_limit, limit.left()});
      evidence.described.merge(describe_members(session, describe->addresses, timeout));
    } else if (const auto* diagnose = std::get_if<advice::Diagnose>(&word)) {
      const auto reply =
          call_endpoint(session, diagnose->address, {.action = MemberAction::diagnose, .plan = inquiry.choice}, limit);
      evidence.diagnosed.emplace(diagnose->address, reply ? advice::decode_report(reply->json) : fail(reply.error()));
    } else {
      return word;
    }
    if (limit.has_passed()) return word;
  }
}

std::vector<std::string> endpoints_of(const Session& session, const Inquiry& inquiry) {
  std::vector<std::string> endpoints = session.endpoints();
  if (!inquiry.first || inquiry.first->client_address.empty()) return endpoints;
  const std::string& address = inquiry.first->client_address;
  const auto peer = call_member(address, session.tls(), {}, session.timeout());
  if (!peer || !peer->report || !advice::describes(*peer->report, *inquiry.first)) return endpoints;
  std::erase(endpoints, address);
  endpoints.insert(endpoints.begin(), address);
  return endpoints;
}

bool may_settle(const Result<advice::Report>& diagnosis, const Inquiry& inquiry) {
  if (diagnosis) return diagnosis->step == advice::Step::wait || (inquiry.may_pass != nullptr && inquiry.may_pass(*diagnosis));
  const auto passing = {Errc::not_sent,  Errc::connection_lost, Errc::shutting_down,
                        Errc::no_leader, Errc::overloaded,      Errc::timeout};
  return std::ranges::count(passing, diagnosis.error().code) != 0;
}

}  // namespace

advice::Descriptions describe_members(const Session& session, const std::vector<std::string>& addresses, milliseconds timeout) {
  std::vector<std::future<Result<protocol::OperatorReply>>> calls;
  for (const std::string& address : addresses)
    calls.push_back(
        std::async(std::launch::async, [&session, address, timeout] { return call_member(address, session.tls(), {}, timeout); }));
  advice::Descriptions described;
  for (std::size_t i = 0; i < calls.size(); ++i) {
    auto reply = calls[i].get();
    if (reply && !reply->report) reply = fail(Errc::malformed, addresses[i] + " did not describe itself");
    described.emplace(addresses[i], reply ? Result<PeerReport>(*reply->report) : fail(reply.error()));
  }
  return described;
}

Result<protocol::OperatorReply> call_diagnosed(const Session& session, const DiagnosedMember& member,
                                               const protocol::OperatorRequest& request, const Deadline& limit) {
  if (member.client_address.empty()) return fail(Errc::unsupported, member.name + " does not respond");
  std::vector<std::string> endpoints = session.endpoints();
  std::erase(endpoints, member.client_address);
  Error failure{Errc::wrong_member,
                "another member responds at " + member.client_address + "; add an address of " + member.name + " to --endpoints"};
  for (const std::vector<std::string>& addresses : {std::vector{member.client_address}, endpoints}) {
    for (const auto& [address, peer] : describe_members(session, addresses, std::min(session.timeout(), limit.left() / 2))) {
      if (!peer && address == member.client_address) failure = peer.error();
      if (!peer || !advice::describes(*peer, member)) continue;
      if (request.action == MemberAction::describe) return protocol::OperatorReply{{}, *peer};
      return call_endpoint(session, address, request, limit);
    }
  }
  return fail(failure);
}

Result<advice::Report> get_diagnosis(const Session& session, const Inquiry& inquiry) {
  static_cast<void>(session.options());  // the time at a password prompt does not count
  const Deadline wait(inquiry.wait), limit(inquiry.limit);
  const std::string unfinished = "the diagnosis did not finish within " + duration_text(inquiry.limit);
  const std::string retry = "; run the command again, or pass a longer --timeout";
  Result<advice::Report> last = fail(Errc::timeout, unfinished + retry);
  std::optional<advice::Report> earlier;
  for (int late_looks = 0; late_looks <= late_looks_max;) {
    const advice::Word word = look_at_cluster(session, {endpoints_of(session, inquiry), earlier}, inquiry, limit);
    if (const auto* again = std::get_if<advice::LookAgain>(&word)) {
      if (!inquiry.needs_advice) return again->unconfirmed;
      earlier = again->unconfirmed;
      last = advice::withheld(*earlier, earlier->problem + "; a second look has not confirmed this" + retry);
      late_looks += wait.has_passed() ? 1 : 0;
      std::this_thread::sleep_for(std::min({advice::second_look_delay, inquiry.limit / parts_of_limit, limit.left()}));
      continue;
    }
    if (const auto* slow = std::get_if<advice::Diagnose>(&word); slow != nullptr && !last)
      return fail(Errc::timeout, unfinished + ": " + slow->address + " may still be reading the backup" + retry);
    const auto* const concluded = std::get_if<advice::Report>(&word);
    if (concluded == nullptr && !std::holds_alternative<Error>(word)) break;
    last = concluded != nullptr ? Result<advice::Report>(*concluded) : fail(std::get<Error>(word));
    if (!may_settle(last, inquiry) || !wait.pause_for_next_round()) break;
    earlier = last ? std::optional(*last) : std::nullopt;
  }
  return last;
}

Error with_impaired_members(const Session& session, Error error) {
  if (error.code != Errc::timeout && error.code != Errc::not_sent && error.code != Errc::no_leader) return error;
  const milliseconds timeout = std::min(session.timeout() / 2, milliseconds(500));
  advice::Descriptions described = describe_members(session, session.endpoints(), timeout);
  described.merge(describe_members(session, advice::uncalled_voters(described), timeout));
  std::string causes;
  for (const auto& [address, peer] : described) {
    if (!peer || peer->state != MemberState::impaired) continue;
    causes += "; " + peer->name + " says: " + peer->obstacle;
  }
  if (!causes.empty()) error.context += causes + "; see `conclavectl doctor`";
  return error;
}

}  // namespace conclave::ctl
