#include "view_cursor.hpp"

#include <algorithm>
#include <optional>

namespace conclave::mvcc {

ViewCursor::ViewCursor(const KeyView& view, const KeySelector& selection)
    : view_(view), selection_(selection), now_(view.keys.lower_bound(selection.begin)) {
  if (view_.history != nullptr) chain_ = view_.history->chains().lower_bound(selection.begin);
  settle();
}

ViewCursor::Sources ViewCursor::sources() const {
  Sources found;
  if (!view_.keys.at_end(now_)) found.now = &view_.keys.at(now_);
  if (view_.history != nullptr && chain_ != view_.history->chains().end()) found.chain = chain_->get();
  return found;
}

void ViewCursor::settle() {
  const Sources next = sources();
  std::optional<ByteView> lowest;
  const auto consider = [&](ByteView key) { lowest = lowest ? std::min(*lowest, key) : key; };
  if (next.now != nullptr) consider((*next.now)->key());
  if (next.chain != nullptr) consider(next.chain->key());
  done_ = !lowest || past_selection(selection_, *lowest);
  if (done_) return;

  key_ = *lowest;
  value_ = next.now != nullptr && (*next.now)->key() == key_ ? *next.now : nullptr;
  if (next.chain != nullptr && next.chain->key() == key_) {
    if (const Chain::Change* change = next.chain->first_after(view_.at)) value_ = change->prev;
  }
}

void ViewCursor::next() {
  const Sources here = sources();
  if (here.now != nullptr && (*here.now)->key() == key_) now_ = view_.keys.next(now_);
  if (here.chain != nullptr && here.chain->key() == key_) ++chain_;
  settle();
}

KeyValuePtr value_in(const KeyView& view, ByteView key) {
  if (view.history != nullptr) {
    if (const Chain* chain = view.history->chain(key)) {
      if (const Chain::Change* change = chain->first_after(view.at)) return change->prev;
    }
  }
  return view.keys.find(key);
}

std::uint64_t count_in(const KeyView& view, const KeySelector& selection) {
  if (selection.kind == KeySelector::Kind::single) return value_in(view, selection.begin) ? 1 : 0;
  const std::int64_t growth = view.history == nullptr ? 0 : view.history->growth_since(view.at, selection);
  return view.keys.count(selection) - static_cast<std::uint64_t>(growth);
}

}  // namespace conclave::mvcc
