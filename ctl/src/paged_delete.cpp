#include "paged_delete.hpp"

#include <algorithm>
#include <cstdio>
#include <iterator>

#include "conclave/command_line/output.hpp"
#include "past_events.hpp"

namespace conclave::ctl {
namespace {

constexpr std::uint64_t delete_page_keys = 1000;
constexpr std::uint64_t single_delete_keys_max = 10'000;  // a larger deletion comes with the command that undoes it
constexpr std::uint64_t guess_revisions_max = 5'000;      // on each side of the revision

std::string common_prefix(const std::string& a, const std::string& b) { return {a.begin(), std::ranges::mismatch(a, b).in1}; }

/// Up to the last '/'. The last page of "k/00000" to "k/10000" shares only that with the pages before it.
std::string folder_of(const std::string& prefix) { return prefix.substr(0, prefix.rfind('/') + 1); }

/// Follows the deleting revisions in order and joins consecutive full pages.
class PageChain {
 public:
  explicit PageChain(Revision wanted) : wanted_(wanted) {}

  /// False once no later revision can matter.
  bool add(const WatchEvents& page) {
    if (page.events.empty() || page.events.front().cause != EventCause::request) return true;
    const Event& first = page.events.front();
    const bool is_full = page.events.size() == delete_page_keys;
    const bool follows = keys_ > 0 && first.user == user_ && first.kv.key > last_key_;
    const bool is_tail = follows && !is_full && keys_ >= single_delete_keys_max && first.kv.key.starts_with(folder_of(prefix()));
    if (!is_full && !is_tail) return true;
    if (!follows) {
      if (has_wanted_) return false;
      keys_ = 0;
      revisions_.first = page.revision;
      first_key_ = first.kv.key;
      user_ = first.user;
    }
    keys_ += page.events.size();
    revisions_.last = page.revision;
    last_key_ = page.events.back().kv.key;
    has_wanted_ = has_wanted_ || page.revision == wanted_;
    if (is_tail && !has_wanted_) keys_ = 0;
    return !is_tail || !has_wanted_;
  }

  [[nodiscard]] std::optional<PagedDelete> found() const {
    if (!has_wanted_ || keys_ <= single_delete_keys_max) return std::nullopt;
    return PagedDelete{revisions_, keys_, prefix()};
  }

 private:
  [[nodiscard]] std::string prefix() const { return common_prefix(first_key_, last_key_); }

  Revision wanted_;
  RevisionRange revisions_;
  std::uint64_t keys_ = 0;
  std::string first_key_, last_key_, user_;
  bool has_wanted_ = false;
};

Result<void> delete_pages(Session& session, const Keys& keys, const PageOptions& options, Answer<DeleteResult>& all,
                          PagedDelete& done) {
  for (;;) {
    const auto page = session.client().range({.keys = keys, .limit = delete_page_keys, .keys_only = true}, {}, session.call());
    if (!page) return fail(page.error());
    if (page->kvs.empty()) return {};
    const std::string &first = page->kvs.front().key, &last = page->kvs.back().key;
    auto erased = session.client().erase(Keys::range(first, last + '\0'), options.previous, session.call(options.guards));
    if (!erased) return fail(erased.error());
    all.header = erased->header;
    if (erased->deleted == 0) continue;  // another client deleted the page first, so the revision is not ours
    if (done.keys == 0) done = {{erased->header.revision, {}}, 0, first};
    done.revisions.last = erased->header.revision;
    done.prefix = common_prefix(common_prefix(done.prefix, first), last);
    done.keys = all.deleted += erased->deleted;
    std::move(erased->previous.begin(), erased->previous.end(), std::back_inserter(all.previous));
  }
}

void advise_undo(const PagedDelete& done) {
  std::fprintf(stderr, "conclavectl: deleted %s keys in %s; to undo this, run: %s\n", std::to_string(done.keys).c_str(),
               text_of(done.revisions).c_str(), undo_command(done).c_str());
}

}  // namespace

void advise_undo_if_large(const Keys& keys, const Answer<DeleteResult>& answer) {
  const Revision revision = answer.header.revision;
  if (answer.deleted > single_delete_keys_max)
    advise_undo({{revision, revision}, answer.deleted, keys.kind == Keys::Kind::prefix ? keys.begin : ""});
}

Result<Answer<DeleteResult>> delete_in_pages(Session& session, const Keys& keys, const std::vector<Keys>& ranges,
                                             const PageOptions& options) {
  std::fprintf(stderr, "conclavectl: too many keys for one request; deleting them in batches, which is not atomic\n");
  Answer<DeleteResult> all;
  PagedDelete done;
  Result<void> deleted;
  for (auto range = ranges.begin(); deleted && range != ranges.end(); ++range)
    deleted = delete_pages(session, *range, options, all, done);
  if (keys.kind == Keys::Kind::prefix) done.prefix = keys.begin;
  if (done.keys > 0) advise_undo(done);
  if (!deleted) return fail(deleted.error());
  return all;
}

std::string undo_command(const PagedDelete& deletion) {
  const std::string prefix = deletion.prefix.empty() ? "" : " --prefix " + command_line::shell_word(deletion.prefix);
  const auto [first, last] = deletion.revisions;
  return "conclavectl undo " + to_string(first) + (first == last ? "" : ".." + to_string(last)) + prefix;
}

std::optional<PagedDelete> guess_paged_delete(Session& session, const std::string& prefix, Revision revision, Revision now) {
  const Revision last = std::min(now, Revision(revision.value() + guess_revisions_max));
  Revision from(revision.value() - std::min(revision.value() - 1, guess_revisions_max));
  PageChain chain(revision);
  const OnEvents add = [&](const WatchEvents& page) { return chain.add(page); };
  for (;;) {
    const auto read =
        read_past(session, {.keys = Keys::prefix(prefix), .from = from, .no_put = true, .keys_only = true}, last, add);
    if (!read) return std::nullopt;
    if (!read->oldest) return chain.found();
    from = std::max(from.next(), *read->oldest);
  }
}

}  // namespace conclave::ctl
