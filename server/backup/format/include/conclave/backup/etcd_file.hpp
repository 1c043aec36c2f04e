#pragma once

#include <filesystem>

#include "conclave/base/bytes.hpp"
#include "conclave/base/result.hpp"

/// Files of `etcdctl snapshot save`: a bbolt database, followed by its SHA-256.
namespace conclave::backup {

/// Whether the path is a regular file that begins like a bbolt database. False if it cannot be read.
[[nodiscard]] bool is_etcd_file(const std::filesystem::path& path);

/// The database without what follows its last whole page. Nothing is verified.
[[nodiscard]] ByteView etcd_pages(ByteView file);

/// Verifies the checksum and returns the database before it, or all of `file` if it has none. Errors: corruption.
[[nodiscard]] Result<ByteView> without_etcd_checksum(ByteView file);

}  // namespace conclave::backup
