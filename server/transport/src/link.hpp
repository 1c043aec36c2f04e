#pragma once

#include <memory>
#include <optional>
#include <string>

#include "hub.hpp"
#include "outbox.hpp"
#include "stream.hpp"

namespace conclave::transport {

/// One connection: TLS, then frames both ways, with deadlines. Kinds of links add what the frames mean. Loop thread only; kept
/// alive by its owner and by what it waits for.
class Link : public std::enable_shared_from_this<Link> {
 public:
  struct Options {
    std::string port;  ///< for logs and refusals: client, peer, or the peer dialled
    bool accepted = true;
    std::size_t queue_bytes_max = 0;
    Duration ping_interval{};
    Duration silence_max{};
    bool times_round_trips = false;  ///< it pings every ping_interval even while it hears the other side
    std::optional<Duration> handshake_deadline{};  ///< empty: that of peers
    std::size_t batch_bytes = 256 * 1024;          ///< of the Outbox, and the input buffer that an idle link keeps
  };
  Link(Hub& hub, Stream stream, Options options);
  virtual ~Link() = default;
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  /// Begins; call once, when a shared_ptr owns the link.
  void start();
  /// Queues a frame; it leaves at the end of the pass. False: the queue is full and nothing was queued.
  bool send(protocol::OutFrame frame, Outbox::Options options = {});
  bool send(Bytes frame, Outbox::Options options = {}) { return send(protocol::OutFrame{std::move(frame), {}}, options); }
  void flush();
  /// Closes from this side, after a farewell if the other side can still read one.
  void close(const std::optional<Error>& farewell);
  /// Counts and logs, then closes.
  void refuse(Refusal refusal, const std::string& detail, const std::optional<Error>& farewell = std::nullopt);
  void check_deadlines(Instant now);

  [[nodiscard]] bool is_open() const { return open_; }
  [[nodiscard]] bool is_established() const { return established_; }
  [[nodiscard]] const std::string& remote() const { return stream_.remote(); }
  [[nodiscard]] std::size_t queued_bytes() const { return outbox_.bytes(); }
  [[nodiscard]] std::size_t held_bytes() const { return outbox_.held_bytes(); }
  [[nodiscard]] std::size_t queued_urgent_frames() const { return outbox_.urgent_frames(); }

 protected:
  /// TLS is done (at once without TLS).
  virtual void on_secured() {}
  /// A complete frame other than ping and pong. Before established() only hellos make sense.
  virtual void on_frame(protocol::Frame frame) = 0;
  /// The link is closed; the last call. `by_other_side`: closed or reset there, not by silence or by us.
  virtual void on_closed(bool by_other_side, const std::string& why) = 0;
  /// Bytes of frames with credit left for the network.
  virtual void on_credit(std::size_t) {}
  /// Some of the queue has left for the network.
  virtual void on_written() {}
  /// After a read: so many bytes have arrived that are no whole frame yet.
  virtual void on_partial_input(std::size_t) {}
  /// Some times a second, with the age of the link, once it is established.
  virtual void on_sweep(Duration) {}
  /// False while the input has to wait.
  [[nodiscard]] virtual bool wants_input() const { return true; }

  /// The hellos are done: frames may be as large as this, and silence is watched.
  void established(std::size_t payload_bytes_max);
  /// From now on the traffic of this link is counted for that member.
  void count_for(MemberId peer) { counted_peer_ = peer; }
  [[nodiscard]] SSL* ssl() const { return stream_.ssl(); }
  [[nodiscard]] bool is_revoked_by_peer() const { return stream_.is_revoked_by_peer(); }

  Hub& hub_;

 private:
  struct TimedPing {
    std::uint64_t id = 0;
    Instant sent;
  };

  void secure();
  void read();
  [[nodiscard]] bool take_input(std::size_t& total);
  void take_frames();
  void take_frame(protocol::Frame frame);
  void ping(Instant now);
  void take_pong(std::uint64_t id);
  /// Null unless the other side is a member.
  [[nodiscard]] PeerCounters* peer_counters() const;
  /// True if the first bytes show the wrong kind of port; the link is then refused.
  [[nodiscard]] bool speaks_other_language(ByteView first);
  void input_ended(const IoResult& result);
  void wait_readable();
  void wait_writable();
  void wait_for(IoState state);
  void continue_reading();
  void finish(bool by_other_side, const std::string& why);

  Options options_;
  Stream stream_;
  protocol::FrameParser parser_;
  Outbox outbox_{options_.batch_bytes};
  Instant opened_{};
  Instant heard_{};
  Instant pinged_{};
  Instant progressed_{};  // of output
  std::uint64_t ping_id_ = 0;
  std::optional<TimedPing> timed_ping_;  // the oldest one without a pong
  MemberId counted_peer_;
  bool open_ = true;
  bool secured_ = false;
  bool established_ = false;
  bool first_bytes_seen_ = false;
  std::optional<Outbox::Order> listed_;  // the first of the hub's lists of dirty links that it is in
  bool read_waits_ = false;
  bool read_posted_ = false;
  bool write_waits_ = false;
  bool input_held_ = false;  // input waits until the queue is shorter
};

}  // namespace conclave::transport
