#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "conclave/scheduler_core/agents.hpp"
#include "conclave/scheduler_core/picture.hpp"

namespace conclave::scheduler::api {

/// The last changes as events ready to be sent, for everybody who listens and for those who come back. Its size is bounded: who is
/// further behind begins with a picture of the whole.
class Feed {
 public:
  struct Entry {
    Revision revision;
    std::shared_ptr<const std::string> text;
  };
  struct Limits {
    std::size_t entries_max = 20'000;
    std::size_t bytes_max = std::size_t{8} << 20U;
  };
  Feed() = default;
  explicit Feed(Limits limits) : limits_(limits) {}

  /// Everything is known as of `revision`, and nothing of before.
  void begin(Revision revision);
  /// Newer than all before.
  void add(Revision revision, std::string text);
  /// Nothing that anybody would see happened up to `revision`.
  void reach(Revision revision);

  /// Whoever has seen everything up to `revision` can go on from here.
  [[nodiscard]] bool reaches_back_to(Revision revision) const { return is_begun_ && floor_ <= revision && revision <= last_; }
  /// The first entry after `revision`; nothing if there is none yet. Good until the next add().
  [[nodiscard]] const Entry* after(Revision revision) const;
  [[nodiscard]] Revision last() const { return last_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  Limits limits_;
  bool is_begun_ = false;
  Revision floor_;
  Revision last_;
  std::deque<Entry> entries_;
  std::size_t bytes_ = 0;
};

/// A key that changed; no row: it is gone.
struct RowChange {
  std::string_view key;
  std::optional<Row> row;
};

/// What is known of a scheduler now, kept up by the changes of its keys, and what changed as events of a text/event-stream:
///
///     begin   {"revision": R}                                     forget everything
///     change  {"revision": R, "jobs": {JOB: {...} or null}, "agents": {AGENT: {...} or null}, "freeze": {...} or null,
///              "scheduler": {...}, "schedules": [names of those that changed]}
///     ready   {"revision": R}                                     everything was told
///
/// Changes of a picture of the whole have no id, so that who loses the connection in the middle of it does not go on from there;
/// `ready` and every later change have their revision.
class Live {
 public:
  explicit Live(Keys keys, Feed::Limits limits = {});

  void apply(Revision revision, std::span<const RowChange> changes);

  /// False until the first apply().
  [[nodiscard]] bool is_filled() const { return is_filled_; }
  [[nodiscard]] Revision revision() const { return revision_; }
  [[nodiscard]] const Picture& picture() const { return picture_; }
  [[nodiscard]] const Feed& feed() const { return feed_; }
  [[nodiscard]] bool knows_agent(std::string_view agent) const;

  /// A picture of the whole is told in pieces, so that a slow reader costs no more than one of them.
  struct Piece {
    std::string text;
    std::optional<std::string> next;  ///< where to go on; nothing after the last
  };
  [[nodiscard]] std::string begin_text() const;
  [[nodiscard]] Piece piece_from(const std::string& job) const;
  /// Its id is `since`, the revision at which the picture began: what changed while it was told is told again.
  [[nodiscard]] static std::string ready_text(Revision since);

 private:
  struct Touched;
  void take(const RowChange& change, Touched& touched);
  [[nodiscard]] std::string text_of(const Touched& touched) const;

  Keys keys_;
  Picture picture_;
  ByName<std::set<std::string>> work_;  ///< jobs by agent
  Revision revision_;
  bool is_filled_ = false;
  Feed feed_;
};

}  // namespace conclave::scheduler::api
