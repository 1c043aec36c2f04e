#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "conclave/base/ids.hpp"
#include "conclave/base/result.hpp"
#include "conclave/storage/options.hpp"
#include "file.hpp"

namespace conclave::storage {

/// What a data directory says about itself: the file IDENTITY.
struct Identity {
  std::uint32_t format = directory_format;
  Owner owner;
  Incarnation incarnation;  ///< random, drawn when the directory was created; never zero
};

/// A data directory that this process alone has open.
struct DataDirectory {
  std::filesystem::path root;
  Identity identity;
  File lock;
};

/// Locks the directory, creates it and its identity if it is missing or empty, and refuses one that is not `owner`'s: wrong_member,
/// wrong_cluster or version_mismatch, in a text that names both. Another process in it: already_exists.
[[nodiscard]] Result<DataDirectory> open_directory(const std::filesystem::path& root, const Owner& owner,
                                                   Incarnation incarnation = {});

/// Writes IDENTITY again if it is damaged or missing; true then. A LOCK that was deleted is taken again.
[[nodiscard]] Result<bool> mend_identity(DataDirectory& directory);

/// Raises the format to the newest, durably. Call it before the state is written.
[[nodiscard]] Result<void> raise_format(DataDirectory& directory);

/// Creates the directory if it is missing, and locks it for as long as the file is open. Another process in it: already_exists.
[[nodiscard]] Result<File> lock_directory(const std::filesystem::path& root);
/// The file with the ids of used recoveries.
inline constexpr const char* recoveries_name = "RECOVERIES";
inline constexpr const char* peers_note_name = "PEERS";
/// An empty file in the place of etcd's directory, which makes etcd exit. It exists only beside IDENTITY, and goes wherever the data
/// goes, because 0.6.0 refuses a directory that has it and no data.
inline constexpr const char* etcd_guard_name = "member";
/// Whether this entry of a data directory is no part of the member's data, and stays when that is removed.
[[nodiscard]] bool outlives_data(const std::filesystem::path& name);
/// True if it holds nothing but what precedes the file IDENTITY.
[[nodiscard]] Result<bool> counts_as_empty(const std::filesystem::path& root);
[[nodiscard]] Incarnation draw_incarnation();

/// The text of the file IDENTITY and back; a text that does not verify is corruption.
[[nodiscard]] std::string encode(const Identity& identity);
[[nodiscard]] Result<Identity> decode_identity(ByteView text, const std::filesystem::path& path);

}  // namespace conclave::storage
