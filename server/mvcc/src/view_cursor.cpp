#include "view_cursor.hpp"

#include <compare>

namespace conclave::mvcc {
namespace {

constinit const KeyValuePtr no_version;

}  // namespace

ViewCursor::ViewCursor(const KeyView& view, const KeySelector& selection)
    : view_(view), selection_(selection), now_(view.keys.lower_bound(selection.begin)) {
  if (view_.history != nullptr) chain_ = view_.history->chains().lower_bound(selection.begin);
  settle();
}

void ViewCursor::settle() {
  is_in_keys_ = !view_.keys.at_end(now_);
  is_in_chain_ = view_.history != nullptr && chain_ != view_.history->chains().end();
  if (is_in_keys_ && is_in_chain_) {
    const auto order = view_.keys.at(now_)->key() <=> (*chain_)->key();
    is_in_keys_ = std::is_lteq(order);
    is_in_chain_ = std::is_gteq(order);
  }
  done_ = !is_in_keys_ && !is_in_chain_;
  if (done_) return;

  value_ = is_in_keys_ ? &view_.keys.at(now_) : &no_version;
  key_ = is_in_keys_ ? (*value_)->key() : (*chain_)->key();
  done_ = past_selection(selection_, key_);
  if (const Chain::Change* change = is_in_chain_ ? (*chain_)->first_after(view_.at) : nullptr) value_ = &change->prev;
}

void ViewCursor::next() {
  if (is_in_keys_) {
    view_.keys.expect_after(now_);
    now_ = view_.keys.next(now_);
  }
  if (is_in_chain_) ++chain_;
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
