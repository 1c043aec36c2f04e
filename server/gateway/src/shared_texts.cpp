#include "shared_texts.hpp"

#include <map>
#include <utility>

namespace conclave::gateway {

/// Ordered, because different texts mostly differ in their first bytes, while a hash would read all.
struct SharedTexts::Table {
  using Entries = std::map<ByteView, std::weak_ptr<const Entry>>;
  Entries entries;
};

struct SharedTexts::Entry {
  Entry() = default;
  Entry(const Entry&) = delete;
  Entry& operator=(const Entry&) = delete;
  ~Entry() { table->entries.erase(position); }

  std::shared_ptr<Table> table;
  Table::Entries::iterator position;
  std::string text;
  net::ClientMemory::Claim memory;
};

SharedTexts::SharedTexts(net::ClientMemory& memory) : memory_(memory), table_(std::make_shared<Table>()) {}

Bytes SharedTexts::share(std::string text) {
  if (text.size() < shared_bytes_min) return Bytes(std::move(text));
  if (const auto known = table_->entries.find(text); known != table_->entries.end()) return {known->second.lock(), known->first};
  const auto entry = std::make_shared<Entry>();
  entry->table = table_;
  entry->memory = memory_.buffer(text.size());
  entry->text = std::move(text);
  entry->position = table_->entries.emplace(entry->text, entry).first;
  return {entry, entry->text};
}

http::NextPiece pieces_of(Bytes text) {
  return [text = std::move(text), sent = std::size_t{0}](std::size_t bytes) mutable {
    std::string piece(text.view().substr(sent, bytes));
    sent += piece.size();
    return piece;
  };
}

bool write_shared(http::Exchange& exchange, const Bytes& text) {
  if (text.size() < SharedTexts::shared_bytes_min) return exchange.write(text.view());
  return exchange.write_deferred(text.size(), pieces_of(text));
}

}  // namespace conclave::gateway
