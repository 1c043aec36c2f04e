/// Encrypted files: what they show, and who can read them.
#include "conclave/backup/key.hpp"

#include <fstream>

#include "conclave/backup/checksummed.hpp"
#include "conclave/base/crc32c.hpp"
#include "conclave/base/little_endian.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

using namespace conclave;
using namespace conclave::backup;

namespace {

const std::string digits = "00112233445566778899aabbccddeeffFFEEDDCCBBAA99887766554433221100";

Result<std::unique_ptr<Key>> key_of(const std::string& text) {
  const test::ScratchDir folder;
  const auto path = folder.path() / "key";
  std::ofstream(path, std::ios::binary) << text;
  return read_key_file(path);
}

std::string encrypted(const std::string& data, const Key& key) {
  ChecksummedWriter writer;
  std::string file;
  writer.begin({{"kind", "test"}}, file, &key);
  writer.add(data, file);
  writer.finish({{"revision", "12"}}, file);
  return file;
}

Result<std::string> decrypted(ByteView file, const Key* key) {
  ChecksummedReader reader(key);
  std::string data;
  const auto fed = reader.feed(file, [&](ByteView more) -> Result<void> {
    data += more;
    return {};
  });
  if (!fed) return fail(fed.error());
  if (auto whole = reader.finish(); !whole) return fail(whole.error());
  return data;
}

}  // namespace

TEST_CASE("a key is read however its file was saved, and anything else is refused with what helps") {
  const auto key = key_of(digits);
  REQUIRE(key.has_value());
  std::string utf16 = "\xff\xfe";  // as PowerShell redirects output
  for (const char c : digits + "\r\n") utf16 += std::string{c, '\0'};
  for (const std::string& text :
       {utf16, digits + "\n", digits + "\r\n", "\xef\xbb\xbf" + digits + "\r\n", "  " + digits + "\n\n"}) {
    const auto same = key_of(text);
    REQUIRE(same.has_value());
    CHECK((*same)->name() == (*key)->name());
  }
  for (const std::string& text : {std::string(), digits.substr(1), digits + "0", "g" + digits.substr(1), std::string("password")}) {
    const auto none = key_of(text);
    REQUIRE_FALSE(none.has_value());
    CHECK(none.error().context.find("openssl rand -hex 32") != std::string::npos);
  }
  CHECK_FALSE(read_key_file("/nowhere/key").has_value());
}

TEST_CASE("an encrypted file gives its data only to its key, and each other one is named") {
  const auto key = key_of(digits);
  const auto other = key_of(std::string(64, '1'));
  REQUIRE(key.has_value());
  REQUIRE(other.has_value());
  for (const std::size_t size : {std::size_t{0}, std::size_t{11}, checksummed_block_bytes, 2 * checksummed_block_bytes + 5}) {
    const std::string data(size, 'x');
    CHECK(decrypted(encrypted(data, **key), key->get()) == data);
  }
  const std::string file = encrypted("what nobody else may read", **key);
  CHECK(file.find("nobody") == std::string::npos);
  CHECK(encrypted("what nobody else may read", **key) != file);
  CHECK(number_in(*read_end(file, file.size()), "revision") == 12);
  const auto without = decrypted(file, nullptr);
  REQUIRE_FALSE(without.has_value());
  CHECK(without.error().code == Errc::permission_denied);
  CHECK(without.error().context.find((*key)->name()) != std::string::npos);
  const auto wrong = decrypted(file, other->get());
  REQUIRE_FALSE(wrong.has_value());
  CHECK(wrong.error().code == Errc::permission_denied);
  CHECK(wrong.error().context.find((*other)->name()) != std::string::npos);
}

TEST_CASE("an encrypted file cannot be changed by who makes its checksums fit") {
  const auto key = key_of(digits);
  REQUIRE(key.has_value());
  // The same labels and data, but sealed again without the key: all checksums are right.
  class Forged final : public Key {
   public:
    explicit Forged(const Key& real) : name_(real.name()) {}
    const std::string& name() const override { return name_; }
    std::string salt() const override { return "00"; }
    std::unique_ptr<FileCipher> cipher(ByteView) const override { return std::make_unique<Plain>(); }

   private:
    class Plain final : public FileCipher {
      std::string encrypt(std::uint64_t, ByteView plain, ByteView) const override {
        return std::string(plain) + std::string(added_bytes, '0');
      }
      Result<std::string> decrypt(std::uint64_t, ByteView sealed, ByteView) const override { return std::string(sealed); }
    };
    std::string name_;
  };
  const auto read = decrypted(encrypted("", Forged(**key)), key->get());
  REQUIRE_FALSE(read.has_value());
  CHECK(read.error().code == Errc::corruption);
  CHECK_FALSE(decrypted(encrypted("data", Forged(**key)), key->get()).has_value());
}

TEST_CASE("a reader with a key refuses a file that is not encrypted, unless that is allowed") {
  const auto key = key_of(digits);
  ChecksummedWriter writer;
  std::string file;
  writer.begin({}, file);
  writer.finish({}, file);
  CHECK(decrypted(file, key.value().get()).error().code == Errc::unauthenticated);
  CHECK(ChecksummedReader(key->get(), true).feed(file, [](ByteView) { return Result<void>(); }).has_value());
}

TEST_CASE("a label behind the proof is refused") {
  const auto key = key_of(digits);
  std::string file = encrypted("data", *key.value());
  const std::string label = "revision 99\n";
  const auto end_at = static_cast<std::size_t>(get_little_endian<std::uint64_t>(file, file.size() - 8));
  file.insert(file.size() - 8, label);
  store_little_endian(file.data() + end_at + 12, static_cast<std::uint32_t>(file.size() - end_at - checksummed_header_bytes));
  store_little_endian(file.data() + end_at + 4, crc32c(ByteView(file).substr(end_at + 8)));
  REQUIRE(number_in(read_end(file, file.size()).value(), "revision") == 99);
  CHECK(decrypted(file, key->get()).error().code == Errc::corruption);
}
