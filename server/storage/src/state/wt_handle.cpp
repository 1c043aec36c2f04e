#include "wt_handle.hpp"

#include <cerrno>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/base/text.hpp"
#include "file.hpp"

namespace conclave::storage {

namespace {

/// WiredTiger begins with when, who and where in its own code: "[...][...], file:x, call: function, line: what happened".
std::string_view what_happened(std::string_view message) {
  const auto function = message.find(": __");
  const auto end = function == std::string_view::npos ? function : message.find(": ", function + 1);
  return end == std::string_view::npos ? message : message.substr(end + 2);
}

/// WiredTiger quotes damaged metadata byte for byte, and its messages reach logs, terminals and scripts.
std::string printable_message(std::string_view message) {
  std::string text;
  while (!message.empty()) {
    const Utf8Character character = first_character(message);
    text += character.valid && character.point >= U' ' ? message.substr(0, character.bytes) : std::string_view("?");
    message.remove_prefix(character.bytes);
  }
  return text;
}

/// Whether a complaint is about stored bytes. Its message names the function that failed, and those that call the system begin with
/// "__posix_".
bool tells_of_damage(int code, std::string_view message) {
  const auto names = [&](std::string_view function) { return message.find(function) != std::string_view::npos; };
  // Zero comes with a wrong checksum, and WT_ERROR with a file that is too short, among others.
  if (code == 0 || code == WT_ERROR || code == WT_TRY_SALVAGE || code == WT_NOTFOUND || code == ENOENT) return true;
  // WiredTiger.turtle has no checksum, so damage to it shows as an invalid offset, setting or version.
  if (names("__posix_file_read")) return is_unreadable(code) || code == EINVAL;
  return !names("__posix_") && !names("__wt_block_checkpoint_resolve") && (code == EINVAL || code == ENOTSUP);
}

}  // namespace

/// Hears what WiredTiger complains of. The code that a call returns often says less: WT_PANIC, once and ever after, both when a
/// block does not verify and when the disk refused a flush.
struct WtConnection::Handler : WT_EVENT_HANDLER {
  explicit Handler(LogSink& sink) : WT_EVENT_HANDLER{}, log(&sink) {
    handle_error = [](WT_EVENT_HANDLER* self, WT_SESSION*, int code, const char* message) {
      static_cast<Handler*>(self)->hear(code, printable_message(message));
      return 0;
    };
    handle_message = [](WT_EVENT_HANDLER* self, WT_SESSION*, const char* message) {
      auto& handler = *static_cast<Handler*>(self);
      const std::scoped_lock lock(handler.mutex);
      if (handler.log != nullptr) handler.log->info("storage engine message", {{"message", message}});
      return 0;
    };
    handle_progress = [](WT_EVENT_HANDLER*, WT_SESSION*, const char*, std::uint64_t) { return 0; };
    handle_close = nullptr;
  }

  void hear(int code, const std::string& message) {
    const std::scoped_lock lock(mutex);
    if (log != nullptr) log->error("storage engine error", {{"code", code}, {"message", message}});
    panicked = panicked || code == WT_PANIC;
    if (panicked) return;  // what follows is of no other cause
    // The callers of a read that has met a bad sector repeat its errno.
    if (!damaged.empty() && is_unreadable(code) && message.find("__posix_") == std::string::npos) return;
    std::string& first = tells_of_damage(code, message) ? damaged : refused;
    if (first.empty()) first = what_happened(message);
  }

  /// After a refusal by the system, further complaints prove nothing: a failed write ends in EINVAL, and a failed read in
  /// WT_TRY_SALVAGE. If there is damage as well, the next start or scrub finds it with a new connection.
  [[nodiscard]] Error explain(int code, std::string_view what) {
    const std::scoped_lock lock(mutex);
    const bool is_unclear = code == WT_PANIC || is_unreadable(code);
    const bool is_damage = refused.empty() && (is_unclear ? !damaged.empty() : tells_of_damage(code, {}));
    const std::string& why = is_damage ? damaged : refused;
    Error error{is_damage ? Errc::corruption : Errc::io_error, std::string(what) + ": " + (why.empty() ? wiredtiger_strerror(code) : why)};
    if (!panicked) {
      refused.clear();
      damaged.clear();
    }
    return error;
  }

  std::mutex mutex;
  LogSink* log;  // null once nobody listens any more
  // The first complaint of each kind that no error has reported yet.
  std::string refused;
  std::string damaged;
  bool panicked = false;
};

Error wt_error(int code, std::string_view what, const WT_SESSION* session) {
  return static_cast<WtConnection::Handler*>(session->app_private)->explain(code, what);
}

Result<void> wt_check(int code, std::string_view what, const WT_SESSION* session) {
  if (code == 0) return {};
  return fail(wt_error(code, what, session));
}

// --- WtCursor
// -----------------------------------------------------------------------------------------------------------------------

WtCursor::~WtCursor() {
  if (cursor_ != nullptr) cursor_->close(cursor_);
}

WtCursor& WtCursor::operator=(WtCursor&& other) noexcept {
  std::swap(cursor_, other.cursor_);
  return *this;
}

void WtCursor::set_key(ByteView key) {
  key_ = WT_ITEM{};
  key_.data = key.data();
  key_.size = key.size();
  cursor_->set_key(cursor_, &key_);
}

ByteView WtCursor::text_key() const {
  WT_ITEM item{};
  CONCLAVE_ASSERT(cursor_->get_key(cursor_, &item) == 0);
  return ByteView(static_cast<const char*>(item.data), item.size);
}

ByteView WtCursor::value() const {
  WT_ITEM item{};
  CONCLAVE_ASSERT(cursor_->get_value(cursor_, &item) == 0);
  return ByteView(static_cast<const char*>(item.data), item.size);
}

int WtCursor::put(ByteView value) {
  WT_ITEM item{};
  item.data = value.data();
  item.size = value.size();
  cursor_->set_value(cursor_, &item);
  return cursor_->insert(cursor_);  // cursors are opened with overwrite
}

int WtCursor::remove() {
  const int code = cursor_->remove(cursor_);
  return code == WT_NOTFOUND ? 0 : code;
}

namespace {

Result<bool> found(int code, const WT_CURSOR* cursor) {
  if (code == 0) return true;
  if (code == WT_NOTFOUND) return false;
  return fail(wt_error(code, "cannot read a table", cursor->session));
}

}  // namespace

Result<bool> WtCursor::search() { return found(cursor_->search(cursor_), cursor_); }

Result<bool> WtCursor::seek() {
  int where = 0;
  const int code = cursor_->search_near(cursor_, &where);
  if (code != 0 || where >= 0) return found(code, cursor_);
  return next();
}

Result<bool> WtCursor::seek_back() {
  int where = 0;
  const int code = cursor_->search_near(cursor_, &where);
  if (code != 0 || where <= 0) return found(code, cursor_);
  return previous();
}

Result<bool> WtCursor::next() { return found(cursor_->next(cursor_), cursor_); }
Result<bool> WtCursor::previous() { return found(cursor_->prev(cursor_), cursor_); }

void WtCursor::reset() { static_cast<void>(cursor_->reset(cursor_)); }

// --- WtSession
// ----------------------------------------------------------------------------------------------------------------------

WtSession::~WtSession() {
  if (session_ != nullptr) session_->close(session_, nullptr);
}

WtSession& WtSession::operator=(WtSession&& other) noexcept {
  std::swap(session_, other.session_);
  return *this;
}

Result<WtCursor> WtSession::open(const std::string& uri) {
  WT_CURSOR* cursor = nullptr;
  if (auto done =
          wt_check(session_->open_cursor(session_, uri.c_str(), nullptr, "overwrite=true", &cursor), "cannot open " + uri, session_);
      !done.has_value()) {
    return fail(done.error());
  }
  return WtCursor(cursor);
}

Result<void> WtSession::create(const std::string& uri, const std::string& config) {
  return wt_check(session_->create(session_, uri.c_str(), config.c_str()), "cannot create " + uri, session_);
}

Result<void> WtSession::alter(const std::string& uri, const std::string& config) {
  return wt_check(session_->alter(session_, uri.c_str(), config.c_str()), "cannot change the settings of " + uri, session_);
}

Result<void> WtSession::verify(const std::string& uri) {
  return wt_check(session_->verify(session_, uri.c_str(), nullptr), "cannot verify " + uri, session_);
}

Result<void> WtSession::drop(const std::string& uri) {
  return wt_check(session_->drop(session_, uri.c_str(), "force=true"), "cannot drop " + uri, session_);
}

int WtSession::begin() { return session_->begin_transaction(session_, "isolation=snapshot"); }
int WtSession::commit() { return session_->commit_transaction(session_, nullptr); }
void WtSession::rollback() { static_cast<void>(session_->rollback_transaction(session_, nullptr)); }

int WtSession::truncate(WT_CURSOR* first, WT_CURSOR* last) {
  const int code = session_->truncate(session_, nullptr, first, last, nullptr);
  return code == WT_NOTFOUND ? 0 : code;
}

Result<void> WtSession::checkpoint() { return wt_check(session_->checkpoint(session_, nullptr), "cannot write a checkpoint", session_); }

int WtTransaction::commit() {
  if (code_ != 0 || !open_) return code_;
  open_ = false;  // WiredTiger ends the transaction whether the commit succeeds or not
  return session_.commit();
}

// --- WtConnection
// -------------------------------------------------------------------------------------------------------------------

Result<std::unique_ptr<WtConnection>> WtConnection::open(const std::filesystem::path& directory, const std::string& config,
                                                         LogSink& log) {
  auto handler = std::make_unique<Handler>(log);
  WT_CONNECTION* connection = nullptr;
  const int code = wiredtiger_open(directory.c_str(), handler.get(), config.c_str(), &connection);
  if (code != 0) return fail(handler->explain(code, "cannot open the database in " + directory.string()));
  auto self = std::unique_ptr<WtConnection>(new WtConnection(directory));
  self->connection_ = connection;
  self->handler_ = handler.release();
  return self;
}

WtConnection::~WtConnection() {
  if (handler_ == nullptr) return;
  // WiredTiger's own threads live on and keep the handler; what they say may not reach a sink that is gone.
  const std::scoped_lock lock(handler_->mutex);
  handler_->log = nullptr;
}

Result<WtSession> WtConnection::session() {
  WT_SESSION* session = nullptr;
  const int code = connection_->open_session(connection_, nullptr, nullptr, &session);
  if (code != 0) return fail(handler_->explain(code, "cannot open a database session"));
  session->app_private = handler_;
  return WtSession(session);
}

Result<void> WtConnection::close() {
  const int code = connection_->close(connection_, nullptr);
  connection_ = nullptr;
  const std::unique_ptr<Handler> handler(std::exchange(handler_, nullptr));
  return code == 0 ? Result<void>() : fail(handler->explain(code, "cannot close the database"));
}

}  // namespace conclave::storage
