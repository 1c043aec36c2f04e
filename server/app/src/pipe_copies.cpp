#include "conclave/app/pipe_copies.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace conclave::app {
namespace {

std::string path_of_descriptor(int descriptor) { return "/proc/self/fd/" + std::to_string(descriptor); }

}  // namespace

PipeCopies::~PipeCopies() {
  for (const auto& [path, descriptor] : descriptors_) ::close(descriptor);
}

void PipeCopies::use_in(options::Options& options) {
  if (options.check || options.formats) return;  // they use no TLS, and must not wait for a writer
  for (options::TlsPaths* const tls : {&options.client_tls, &options.peer_tls}) {
    for (std::string* const path : {&tls->cert_file, &tls->key_file, &tls->trusted_ca_file, &tls->rules.crl_file,
                                    &tls->client_cert_file, &tls->client_key_file})
      use_for(*path);
  }
}

void PipeCopies::use_for(std::string& path) {
  if (!descriptors_.contains(path)) {
    if (std::error_code ignored; !std::filesystem::is_fifo(path, ignored)) return;
    const int descriptor = ::memfd_create("tls", MFD_CLOEXEC);
    if (descriptor < 0) return;
    std::ofstream copy(path_of_descriptor(descriptor), std::ios::binary);
    std::ifstream pipe;
    if (copy.is_open()) pipe.open(path, std::ios::binary);
    if (!pipe.is_open()) return static_cast<void>(::close(descriptor));
    copy << pipe.rdbuf();
    descriptors_.emplace(path, descriptor);
  }
  path = path_of_descriptor(descriptors_.at(path));
}

}  // namespace conclave::app
