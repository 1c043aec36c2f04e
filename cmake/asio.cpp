// Asio keeps its error categories in static objects, which exit() destroys while the thread of an open client still uses them. So
// its accessors are compiled under other names, and ours return objects of the same classes that are never destroyed.
#include <asio/error.hpp>
#include <asio/ssl/error.hpp>

#define system_category original_system_category
#define get_netdb_category original_netdb_category
#define get_addrinfo_category original_addrinfo_category
#define get_misc_category original_misc_category
#define get_ssl_category original_ssl_category
#define get_stream_category original_stream_category
#include <asio/impl/error.ipp>
#include <asio/impl/error_code.ipp>
#include <asio/ssl/impl/error.ipp>
#undef system_category
#undef get_netdb_category
#undef get_addrinfo_category
#undef get_misc_category
#undef get_ssl_category
#undef get_stream_category

#include <asio/impl/src.hpp>
#include <asio/ssl/impl/src.hpp>

namespace asio {
namespace {

template <typename Category>
const error_category& never_destroyed() {
  static const Category* const category = new Category;
  return *category;
}

}  // namespace

const error_category& system_category() { return never_destroyed<detail::original_system_category>(); }
const error_category& error::get_netdb_category() { return never_destroyed<error::detail::netdb_category>(); }
const error_category& error::get_addrinfo_category() { return never_destroyed<error::detail::addrinfo_category>(); }
const error_category& error::get_misc_category() { return never_destroyed<error::detail::misc_category>(); }
const error_category& error::get_ssl_category() { return never_destroyed<error::detail::ssl_category>(); }
const error_category& ssl::error::get_stream_category() { return never_destroyed<ssl::error::detail::stream_category>(); }

}  // namespace asio
