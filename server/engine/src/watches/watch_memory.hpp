#pragma once

#include <list>
#include <map>
#include <memory>
#include <span>
#include <string>

#include "context.hpp"
#include "requests/recent_bytes.hpp"

namespace conclave::engine {

/// What the events that wait for all clients take of the MemoryAccount (docs/decisions/0322). It outlives its frames and queues.
class WatchMemory {
 public:
  explicit WatchMemory(Context& context) : context_(context), shared_memory_(context.memory) {}

  /// A connection's even part of the account. It shrinks as more connections have something queued.
  [[nodiscard]] std::size_t fair_bytes() const;

 private:
  friend class EventFrame;
  friend class EventQueue;
  struct SharedFrame;
  using SharedFrames = std::map<std::string, std::weak_ptr<const SharedFrame>>;  // by their revision, options and keys

  Context& context_;
  MemoryAccount::Share shared_memory_;
  SharedFrames shared_;
  std::size_t own_bytes_ = 0;  // of all queues
  std::size_t sending_ = 0;    // queues that are not empty
};

/// Events of one revision that are about to be pushed as one frame, to one connection or to many. It encodes them only when the
/// first connection takes them, and a large frame only if none with the same events is still queued anywhere.
class EventFrame {
 public:
  /// The arguments outlive the frame.
  EventFrame(WatchMemory& memory, const mvcc::EventBatch& batch, std::span<const mvcc::Event> events, const mvcc::WatchSpec& spec);

  /// The most that an event adds to a frame.
  [[nodiscard]] static std::size_t size_of(const mvcc::Event& event, const mvcc::WatchSpec& spec);
  [[nodiscard]] Revision revision() const { return batch_.revision; }
  [[nodiscard]] std::size_t event_count() const { return events_.size(); }
  [[nodiscard]] const Bytes& encoded();

 private:
  friend class EventQueue;

  WatchMemory& memory_;
  const mvcc::EventBatch& batch_;
  std::span<const mvcc::Event> events_;
  const mvcc::WatchSpec& spec_;
  std::size_t estimate_ = 0;
  std::string identity_;  // empty: the frame is small, and counts for each connection
  std::shared_ptr<const WatchMemory::SharedFrame> shared_;
  Bytes small_;
};

/// What has been pushed to one connection and is not written yet. Links measure it in credit, which is about its size on the wire.
class EventQueue {
 public:
  explicit EventQueue(WatchMemory& memory) : memory_(memory), share_(memory.context_.memory) {}
  ~EventQueue();
  EventQueue(const EventQueue&) = delete;
  EventQueue& operator=(const EventQueue&) = delete;

  /// How much credit may be outstanding.
  [[nodiscard]] std::size_t window() const;
  [[nodiscard]] bool has_room() const { return queued() == 0 || (!drains_ && queued() <= window()); }
  /// What the account must have free for this frame.
  [[nodiscard]] std::size_t need_of(const EventFrame& frame, std::size_t watches) const;
  [[nodiscard]] bool fits(std::size_t need) const;

  void add(std::size_t credit);
  void add(EventFrame& frame, std::size_t watches, std::size_t credit);
  void on_written(std::size_t credit);

  /// The link is to keep the next frames until their revision is complete. False: the client must first read all that is queued,
  /// since one that has paused would hold up the others that collect.
  [[nodiscard]] bool begin_collecting();
  void end_collecting();
  [[nodiscard]] bool is_collecting() const { return share_.is_growing(); }
  [[nodiscard]] std::uint64_t collected_bytes() const { return share_.grown_bytes(); }

 private:
  struct Held {
    std::uint64_t until = 0;  ///< so much credit has been returned in all
    std::shared_ptr<const WatchMemory::SharedFrame> frame;
  };

  [[nodiscard]] std::uint64_t queued() const { return pushed_ - written_; }
  void set_own_bytes(std::uint64_t bytes);

  WatchMemory& memory_;
  MemoryAccount::Share share_;
  std::uint64_t pushed_ = 0;
  std::uint64_t written_ = 0;
  RecentBytes recently_written_;
  std::list<Held> held_;
  bool drains_ = false;
};

}  // namespace conclave::engine
