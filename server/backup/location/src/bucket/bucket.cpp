#include <optional>

#include "bucket_location.hpp"
#include "conclave/location/location.hpp"
#include "s3_client.hpp"

namespace conclave::location {
namespace {

class S3Location final : public Location {
 public:
  S3Location(BucketLocation location, std::string s3_url, std::string endpoint, const std::atomic<bool>* over)
      : location_(std::move(location)), s3_url_(std::move(s3_url)), client_(location_.bucket, std::move(endpoint), over) {
    if (location_.prefix == location_.literal_prefix) prefix_ = location_.prefix;
  }

  Result<std::vector<FileInfo>> list_files(std::string_view prefix, std::string_view after) override {
    const auto base = key_prefix();
    if (!base) return failed("list", {}, base.error());
    auto listed = client_.list(*base + std::string(prefix), after.empty() ? "" : *base + std::string(after));
    if (!listed) return failed("list", {}, listed.error());
    std::vector<FileInfo> files = std::move(listed->objects);
    for (FileInfo& file : files) file.name.erase(0, base->size());
    // A web console marks a folder with an object that is named like the prefix.
    std::erase_if(files, [](const FileInfo& file) { return file.name.empty(); });
    return files;
  }
  Result<std::vector<std::string>> list_folders(std::string_view prefix) override {
    const auto base = key_prefix();
    const auto listed = base ? client_.list(*base + std::string(prefix), {}) : fail(base.error());
    if (!listed) return failed("list", {}, listed.error());
    std::vector<std::string> names;
    for (const std::string& folder : listed->folders) names.push_back(folder.substr(base->size()));
    return names;
  }
  Result<void> put(const std::string& name, ByteView bytes) override {
    const auto base = key_prefix();
    const Result<void> done = base ? client_.put(*base + name, bytes) : fail(base.error());
    return done ? done : failed("write", name, done.error());
  }
  Result<std::string> get(const std::string& name) override {
    const auto base = key_prefix();
    Result<std::string> bytes = base ? client_.get(*base + name) : fail(base.error());
    if (!bytes) return failed("read", name, bytes.error());
    return bytes;
  }
  Result<void> remove(const std::string& name) override {
    const auto base = key_prefix();
    const Result<void> done = base ? client_.remove(*base + name) : fail(base.error());
    return done ? done : failed("remove", name, done.error());
  }
  const std::string& location() const override { return s3_url_; }

 private:
  /// AWS keeps repeated slashes in a key, while other servers drop or refuse them. So they are dropped here, unless a backup
  /// already exists under the prefix as it was written.
  Result<std::string> key_prefix() {
    if (prefix_) return *prefix_;
    const auto existing = client_.list(location_.literal_prefix, {});
    if (!existing && existing.error().code != Errc::unsupported) return fail(existing.error());
    prefix_ = existing && !existing->objects.empty() ? location_.literal_prefix : location_.prefix;
    return *prefix_;
  }

  [[nodiscard]] Unexpected failed(const char* action, const std::string& name, const Error& why) const {
    if (why.code == Errc::shutting_down) return fail(why);
    const std::string path = name.empty() || s3_url_.ends_with('/') ? s3_url_ + name : s3_url_ + "/" + name;
    return fail(why.code, std::string("cannot ") + action + " " + path + ": " + why.context);
  }

  BucketLocation location_;
  std::string s3_url_;
  S3Client client_;
  std::optional<std::string> prefix_;  ///< of all keys; none until key_prefix() has decided
};

}  // namespace

Result<std::unique_ptr<Location>> in_bucket(const std::string& s3_url, const std::string& endpoint, const std::atomic<bool>* over) {
  auto location = parse_bucket_location(s3_url);
  if (!location) return fail(location.error());
  auto url = endpoint.empty() ? endpoint : checked_endpoint(endpoint, "the backup endpoint");
  if (!url) return fail(url.error());
  return std::make_unique<S3Location>(std::move(*location), s3_url, std::move(*url), over);
}

}  // namespace conclave::location
