#include "credential_chain.hpp"

#include <arpa/inet.h>

#include <algorithm>

#include "aws_responses.hpp"
#include "conclave/program/process.hpp"
#include "url.hpp"

namespace conclave::location {
namespace {

Unexpected no_credentials(std::string why) { return fail(Errc::unauthenticated, std::move(why)); }

/// Puts the name of the source before an error.
Result<Credentials> from_source(const std::string& source, Result<Credentials> result) {
  if (result || result.error().code == Errc::shutting_down) return result;
  return no_credentials(source + ": " + result.error().context);
}

bool has_control_character(std::string_view text) {
  return std::ranges::any_of(text, [](unsigned char byte) { return byte < 0x20 || byte == 0x7f; });
}

/// Credentials go into request headers, where a line break would start another header.
Result<Credentials> checked(Result<Credentials> credentials) {
  if (credentials && has_control_character(credentials->key_id + credentials->secret + credentials->session_token))
    return no_credentials("the credentials contain a line break or another control character");
  return credentials;
}

bool has_keys(const AwsProfile& profile) {
  return !profile.get("aws_access_key_id").empty() || !profile.get("aws_secret_access_key").empty();
}

bool assumes_role(const AwsProfile& profile) {
  return !profile.get("role_arn").empty() && profile.get("web_identity_token_file").empty();
}

/// All keys come from one file: a pair that is split over both is an error.
std::optional<Result<Credentials>> keys_in(const IniSection& section, const std::string& profile_name) {
  const AwsProfile one_file{profile_name, section, {}};
  Credentials keys{one_file.get("aws_access_key_id"), one_file.get("aws_secret_access_key"), one_file.get("aws_session_token"), {}};
  if (keys.key_id.empty()) return std::nullopt;
  if (keys.secret.empty()) return no_credentials("profile " + profile_name + " has aws_access_key_id but no aws_secret_access_key");
  if (keys.session_token.empty()) keys.session_token = one_file.get("aws_security_token");
  return keys;
}

/// Read at each use, because the platform replaces the token before it expires.
Result<std::string> read_token(const std::string& path) {
  const auto text = read_settings_file(path);
  if (!text) return no_credentials("cannot read the token file " + text.error().context);
  const std::string_view token = without_blanks(*text);
  if (token.empty()) return no_credentials("the token file " + path + " is empty");
  return std::string(token);
}

std::string session_name(const std::string& configured) {
  if (!configured.empty()) return configured;
  return "conclave-" + std::to_string(std::chrono::system_clock::to_time_t(std::chrono::system_clock::now()));
}

/// The loopback addresses and those of the ECS and EKS agents, which are the hosts that AWS's tools ask without TLS.
bool is_local_agent(const std::string& host) {
  ::in_addr address{};
  if (::inet_pton(AF_INET, host.c_str(), &address) == 1 && host.starts_with("127.")) return true;
  return host == "localhost" || host == "[::1]" || host == "169.254.170.2" || host == "169.254.170.23" || host == "[fd00:ec2::23]";
}

/// Runs a credential_process without a shell or input. Errors: shutting_down; io_error with its standard error.
Result<std::string> output_of(const std::vector<std::string>& command, const std::atomic<bool>* over) {
  const auto ran = program::run({.command = command, .input = program::null_device},
                                {.timeout = process_timeout,
                                 .cancelled = [over] { return over != nullptr && over->load(); },
                                 .capture_bytes_max = settings_bytes_max});
  if (!ran && ran.error().code == Errc::cancelled) return fail(Errc::shutting_down);
  if (!ran) return fail(Errc::io_error, ran.error().code == Errc::too_large ? "wrote too much output" : ran.error().context);
  if (ran->status == 0) return ran->output;
  return fail(Errc::io_error, program::describe_exit(ran->status) + (ran->errors.empty() ? "" : ": " + printable(ran->errors)));
}

}  // namespace

Result<std::string> sts_url(const AwsConfig& config, bool custom_s3_endpoint) {
  auto configured = config.endpoint("sts");
  if (!configured || !configured->empty()) return configured;
  if (!custom_s3_endpoint) return "https://" + aws_host("sts", config.region());
  return no_credentials(
      "the bucket has a custom endpoint but STS has none; set AWS_ENDPOINT_URL_STS to the server that issues the "
      "credentials (for AWS: https://" +
      aws_host("sts", config.region()) + ")");
}

Result<std::string> container_credentials_url(const AwsConfig& config) {
  if (const std::string path = config.variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"); !path.empty()) {
    if (!path.starts_with('/')) return no_credentials("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI does not start with /");
    return "http://169.254.170.2" + path;  // the variable is defined as a path at the ECS agent
  }
  const std::string url = config.variable("AWS_CONTAINER_CREDENTIALS_FULL_URI");
  const auto host = host_of_url(url);
  if (url.empty() || (host && (url.starts_with("https://") || is_local_agent(*host)))) return url;
  return no_credentials(
      "AWS_CONTAINER_CREDENTIALS_FULL_URI must be an https URL, or an http URL of this machine or its container agent");
}

Result<Credentials> CredentialChain::resolve() {
  if (Found found = first_configured()) return checked(std::move(*found));
  return no_credentials("no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or configure profile " +
                        config_.profile().name + " (" + config_.files() + "); EC2 instance roles are not used");
}

CredentialChain::Found CredentialChain::first_configured() {
  if (Found found = from_variables()) return found;
  const AwsProfile& profile = config_.profile();
  if (profile.name != "default" && !config_.profiles().contains(profile.name))
    return no_credentials("no credentials: profile " + profile.name + " does not exist (" + config_.files() + ")");
  if (assumes_role(profile)) return assume_role(profile);
  if (Found found = from_profile(profile, true)) return found;
  return from_container();
}

CredentialChain::Found CredentialChain::from_variables() const {
  Credentials keys{
      config_.variable("AWS_ACCESS_KEY_ID"), config_.variable("AWS_SECRET_ACCESS_KEY"), config_.variable("AWS_SESSION_TOKEN"), {}};
  if (keys.key_id.empty()) return std::nullopt;
  if (keys.secret.empty()) return no_credentials("AWS_ACCESS_KEY_ID is set but AWS_SECRET_ACCESS_KEY is not");
  if (keys.session_token.empty()) keys.session_token = config_.variable("AWS_SECURITY_TOKEN");
  return keys;
}

CredentialChain::Found CredentialChain::from_profile(const AwsProfile& profile, bool use_variables) {
  if (Found found = from_web_identity(profile, use_variables)) return found;
  if (Found found = keys_in(profile.in_credentials_file, profile.name)) return found;
  if (Found found = from_process(profile)) return found;
  if (Found found = keys_in(profile.in_config_file, profile.name)) return found;
  if (profile.get("sso_session").empty() && profile.get("sso_start_url").empty()) return std::nullopt;
  return no_credentials("profile " + profile.name + " uses SSO, which is not supported; use a profile with credential_process = " +
                        "aws configure export-credentials --profile " + profile.name);
}

CredentialChain::Found CredentialChain::from_web_identity(const AwsProfile& profile, bool use_variables) {
  const auto setting = [&](const char* variable, const char* name) {
    const std::string value = use_variables ? config_.variable(variable) : "";
    return value.empty() ? profile.get(name) : value;
  };
  const std::string path = setting("AWS_WEB_IDENTITY_TOKEN_FILE", "web_identity_token_file");
  if (path.empty()) return std::nullopt;
  const std::string role = setting("AWS_ROLE_ARN", "role_arn");
  if (role.empty()) return no_credentials("web identity needs a role: set AWS_ROLE_ARN, or role_arn in profile " + profile.name);
  const auto token = read_token(path);
  if (!token) return from_source("web identity", fail(token.error()));
  return from_source("web identity for role " + role,
                     call_sts({{"Action", "AssumeRoleWithWebIdentity"},
                               {"RoleArn", role},
                               {"RoleSessionName", session_name(setting("AWS_ROLE_SESSION_NAME", "role_session_name"))},
                               {"WebIdentityToken", *token}},
                              nullptr));
}

CredentialChain::Found CredentialChain::from_process(const AwsProfile& profile) const {
  const std::string command = profile.get("credential_process");
  if (command.empty()) return std::nullopt;
  const auto words = split_words(command);
  const std::string source = "credential_process of profile " + profile.name;
  if (!words || words->empty()) return no_credentials(source + " has an unclosed quote or ends with a backslash");
  // Only the program is named: its arguments may hold a secret.
  const auto output = output_of(*words, options_.over);
  return from_source(source + " (" + words->front() + ")", output ? parse_process_credentials(*output) : fail(output.error()));
}

CredentialChain::Found CredentialChain::from_container() {
  const auto url = container_credentials_url(config_);
  if (!url) return fail(url.error());
  if (url->empty()) return std::nullopt;
  const std::string source = "container credentials from " + host_of_url(*url).value_or("");
  const std::string token_file = config_.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
  const auto token = token_file.empty() ? config_.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN") : read_token(token_file);
  if (!token) return from_source(source, fail(token.error()));
  if (has_control_character(*token)) return no_credentials(source + ": the authorization token contains a control character");

  HttpRequest request;
  request.url = *url;
  request.headers = {"Accept: application/json"};
  if (!token->empty()) request.headers.push_back("Authorization: " + *token);
  request.ca_bundle = config_.ca_bundle();
  request.bypass_proxy = true;
  request.attempts = options_.attempts;
  const auto response = http_.send(request);
  if (!response) return from_source(source, fail(response.error()));
  if (!response->is_success())
    return no_credentials(source + ": the server returned " + std::to_string(response->status) + " " + printable(response->body));
  return from_source(source, parse_container_credentials(response->body));
}

Result<Credentials> CredentialChain::assume_role(const AwsProfile& profile) {
  if (!roles_visited_.insert(profile.name).second)
    return no_credentials("the source_profile settings form a loop at profile " + profile.name);
  if (!profile.get("mfa_serial").empty())
    return no_credentials("profile " + profile.name + " has mfa_serial, but conclave cannot prompt for a code");
  auto caller = checked(source_of_role(profile));
  if (!caller) return caller;
  QueryParameters parameters{{"Action", "AssumeRole"},
                             {"RoleArn", profile.get("role_arn")},
                             {"RoleSessionName", session_name(profile.get("role_session_name"))},
                             {"ExternalId", profile.get("external_id")},
                             {"DurationSeconds", profile.get("duration_seconds")}};
  std::erase_if(parameters, [](const auto& parameter) { return parameter.second.empty(); });
  return from_source("role " + profile.get("role_arn") + " of profile " + profile.name, call_sts(std::move(parameters), &*caller));
}

Result<Credentials> CredentialChain::source_of_role(const AwsProfile& profile) {
  const std::string name = profile.get("source_profile");
  const std::string kind = profile.get("credential_source");
  const std::string owner = " of profile " + profile.name;
  if (name.empty() == kind.empty())
    return no_credentials("role_arn" + owner + " needs exactly one of source_profile and credential_source");
  if (!kind.empty()) {
    if (kind != "Environment" && kind != "EcsContainer")
      return no_credentials("credential_source " + kind + owner + " is not supported; use Environment or EcsContainer");
    const Found found = kind == "Environment" ? from_variables() : from_container();
    return found.value_or(no_credentials("credential_source " + kind + owner + " has no credentials"));
  }
  const auto source = config_.profiles().find(name);
  if (source == config_.profiles().end()) return no_credentials("source_profile " + name + owner + " does not exist");
  // Keys end the chain, which lets a profile be its own source.
  if (assumes_role(source->second) && !has_keys(source->second)) return assume_role(source->second);
  return from_profile(source->second, false).value_or(no_credentials("source_profile " + name + owner + " has no credentials"));
}

Result<Credentials> CredentialChain::call_sts(QueryParameters parameters, const Credentials* caller) {
  const auto url = sts_url(config_, options_.custom_s3_endpoint);
  if (!url) return fail(url.error());
  parameters["Version"] = "2011-06-15";
  HttpRequest request;
  request.method = "POST";
  request.url = *url + "/";
  request.headers = {"Content-Type: application/x-www-form-urlencoded"};
  if (caller != nullptr) request.signing = Signing{*caller, config_.region(), "sts"};
  request.ca_bundle = config_.ca_bundle();
  request.attempts = options_.attempts;
  const auto response = http_.send(request, encode_query(parameters));
  if (!response) return from_source(*url, fail(response.error()));
  if (!response->is_success()) return no_credentials(*url + ": " + describe_failure(*response, config_.region()));
  return from_source(*url, parse_sts_credentials(response->body, parameters["Action"]));
}

Result<Credentials> CredentialCache::get(const AwsConfig& config, HttpClient& http, CredentialChain::Options options) {
  using Clock = std::chrono::system_clock;
  const auto is_valid = [](const Credentials& credentials) { return !credentials.expires || Clock::now() < *credentials.expires; };
  if (current_ && (config.profiles() != profiles_ || !is_valid(*current_))) forget();
  if (current_ && Clock::now() < refresh_at_) return *current_;

  // The backup waits meanwhile, so an early renewal is not retried.
  if (current_) options.attempts = 1;
  auto found = CredentialChain(config, http, options).resolve();
  if (found && !is_valid(*found))
    found = fail(Errc::unauthenticated, "the credentials have already expired; check their source and this machine's clock");
  const auto now = Clock::now();
  if (found) {
    current_ = *found;
    profiles_ = config.profiles();
    refresh_at_ = Clock::time_point::max();
    if (found->expires) refresh_at_ = *found->expires - std::min<Clock::duration>(refresh_margin, (*found->expires - now) / 2);
    return found;
  }
  if (!current_ || !is_valid(*current_) || found.error().code == Errc::shutting_down) return found;
  refresh_at_ = now + std::min<Clock::duration>(refresh_retry_pause, (current_->expires.value_or(now) - now) / 2);
  return *current_;
}

}  // namespace conclave::location
