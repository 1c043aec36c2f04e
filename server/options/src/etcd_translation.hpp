#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/options/options.hpp"
#include "etcd_arguments.hpp"

namespace conclave::options {

/// Turns the options of etcd into those of conclaved. docs/decisions/0161-etcds-options.md gives the reasons for its rules.
class EtcdTranslation {
 public:
  /// Errors: invalid_argument, naming the flag or variable.
  [[nodiscard]] static Result<EtcdTranslation> of(EtcdArguments arguments);

  /// The values of conclaved's options, as its command line would have them.
  [[nodiscard]] const std::map<std::string, std::string>& given() const { return given_; }
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }
  /// Sets what conclaved's own options cannot express.
  void adjust(Options& options) const;

 private:
  struct Url {
    std::string address;  ///< HOST:PORT, or unix:PATH
    bool tls = false;
    std::string unix_url{};  ///< of a Unix socket, as it is advertised
    auto operator<=>(const Url&) const = default;
  };
  using Urls = std::vector<Url>;
  using Members = std::map<std::string, Url>;
  struct Range {
    std::uint64_t low = 0;
    std::uint64_t high = 0;
    std::string_view unit{};
  };

  explicit EtcdTranslation(EtcdArguments arguments);

  // etcd_translation.cpp
  [[nodiscard]] const EtcdValue* find(std::string_view flag) const;
  [[nodiscard]] std::string text_of(std::string_view flag, std::string_view otherwise = {}) const;
  void ignore(std::string_view flag, std::string_view reason);
  [[nodiscard]] Unexpected refusal(std::string_view flag, std::string_view reason = {}) const;
  [[nodiscard]] Unexpected wrong_value(std::string_view flag, std::string_view expected) const;
  [[nodiscard]] Result<void> check_own_options() const;
  [[nodiscard]] Result<void> apply_table();
  [[nodiscard]] Result<void> translate_logins();
  [[nodiscard]] Result<void> translate_number(std::string_view flag, Range range);
  void set_within(std::string_view flag, std::uint64_t value, Range range);
  [[nodiscard]] Result<void> translate_limits();
  [[nodiscard]] Result<void> translate_history();
  [[nodiscard]] Result<void> translate_progress_interval();
  [[nodiscard]] Result<void> translate_log();

  // etcd_addresses.cpp
  [[nodiscard]] Result<Url> parse_url(std::string_view flag, std::string_view text) const;
  [[nodiscard]] Result<Urls> urls_of(std::string_view flag, std::string_view otherwise = {}) const;
  [[nodiscard]] Result<Url> choose_advertised(std::string_view flag, const Urls& urls, const Url& preferred);
  [[nodiscard]] Result<void> translate_client_urls();
  [[nodiscard]] Result<void> translate_client_tls(const Urls& listen);
  [[nodiscard]] Result<void> translate_metrics_urls();
  [[nodiscard]] Result<void> translate_peer_urls();
  [[nodiscard]] Result<void> translate_peer_tls(const Urls& listen);
  /// Sets the options for the files of "client" or "peer", and returns the hosts of the certificate.
  [[nodiscard]] std::vector<std::string> use_self_signed(const std::string& side, const Urls& listen);
  [[nodiscard]] Result<Members> initial_members(bool tls);
  [[nodiscard]] Result<void> translate_cluster(Members members);
  void ignore_tls(std::initializer_list<std::string_view> flags, std::string_view reason);

  std::map<std::string, EtcdValue, std::less<>> etcd_;
  std::map<std::string, std::string> given_;
  std::vector<std::string> warnings_;
  std::vector<std::string> http_;  // with TLS, if any has it
  std::vector<std::string> plain_http_;
  std::string advertised_url_;  // if an address alone would not say it
  std::vector<std::string> client_self_signed_for_;
  std::vector<std::string> peer_self_signed_for_;
  bool cluster_exists_ = false;
};

}  // namespace conclave::options
