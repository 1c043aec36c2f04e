#include "conclave/http/exchange.hpp"

#include "carrier.hpp"

namespace conclave::http {

Exchange::Exchange(std::weak_ptr<Carrier> carrier, Request request) : carrier_(std::move(carrier)), request_(std::move(request)) {}

Exchange::Exchange(Request request, std::function<void(Outcome)> outcome)
    : request_(std::move(request)), outcome_(std::move(outcome)) {}

Exchange::~Exchange() {
  if (outcome_) outcome_(std::pair(Refusal{500, "internal", "internal error: the request handler sent no response"}, Fields{}));
  if (const auto carrier = carrier_.lock()) carrier->dropped(*this, begun_, finished_);
}

Fields Exchange::with_extra(Fields fields) const {
  for (const Field& field : extra_.all())
    if (fields.find(field.name) == nullptr) fields.add(field.name, field.value);
  return fields;
}

void Exchange::read_body(std::function<void(Result<std::string>)> then) {
  const auto carrier = carrier_.lock();
  if (carrier == nullptr) return then(fail(Errc::connection_lost, "the client disconnected"));
  carrier->read(*this, true, std::move(then));
}

void Exchange::read_piece(std::function<void(Result<std::string>)> then) {
  const auto carrier = carrier_.lock();
  if (carrier == nullptr) return then(fail(Errc::connection_lost, "the client disconnected"));
  carrier->read(*this, false, std::move(then));
}

void Exchange::reply(Reply reply) {
  if (begun_) return;
  answered();
  const auto self = shared_from_this();
  on_gone_ = nullptr;
  if (outcome_) return std::exchange(outcome_, nullptr)(std::move(reply));
  reply.fields = with_extra(std::move(reply.fields));
  if (const auto carrier = carrier_.lock()) carrier->reply(*this, std::move(reply));
}

void Exchange::refuse(const Refusal& refusal, Fields fields) {
  if (begun_) return;
  answered();
  const auto self = shared_from_this();
  on_gone_ = nullptr;
  if (outcome_) return std::exchange(outcome_, nullptr)(std::pair(refusal, std::move(fields)));
  if (const auto carrier = carrier_.lock()) carrier->refuse(*this, refusal, with_extra(std::move(fields)));
}

void Exchange::begin(int status, Fields fields) {
  if (begun_) return;
  begun_ = true;
  if (const auto carrier = carrier_.lock()) carrier->begin(*this, status, with_extra(std::move(fields)));
}

bool Exchange::write(std::string_view text) {
  const auto self = shared_from_this();
  const auto carrier = carrier_.lock();
  return carrier != nullptr && carrier->write(*this, text);
}

bool Exchange::write_deferred(std::size_t bytes, NextPiece next) {
  const auto self = shared_from_this();
  const auto carrier = carrier_.lock();
  return carrier != nullptr && carrier->write_deferred(*this, bytes, std::move(next));
}

void Exchange::drop_deferred() {
  const auto self = shared_from_this();
  if (const auto carrier = carrier_.lock()) carrier->drop_deferred();
}

void Exchange::finish() { finish(std::string_view()); }

void Exchange::finish(std::string_view text, const Fields& trailers) {
  if (finished_ || !begun_) return;
  finished_ = true;
  const auto self = shared_from_this();
  on_gone_ = nullptr;
  if (const auto carrier = carrier_.lock()) carrier->finish(*this, text, trailers);
}

void Exchange::abort() {
  finished_ = begun_ = true;
  const auto self = shared_from_this();
  on_gone_ = nullptr;
  if (const auto carrier = carrier_.lock()) carrier->abort();
}

std::size_t Exchange::queued_bytes() const {
  const auto carrier = carrier_.lock();
  return carrier == nullptr ? 0 : carrier->queued_bytes();
}

void Exchange::when_queued_below(std::size_t bytes, std::function<void()> then) {
  const auto carrier = carrier_.lock();
  if (carrier == nullptr) return then();
  carrier->when_queued_below(bytes, std::move(then));
}

void Exchange::on_gone(std::function<void()> then) {
  if (finished_) return;
  if (gone_) return then();
  on_gone_ = std::move(then);
}

void Exchange::client_gone() {
  if (gone_) return;
  gone_ = true;
  if (auto then = std::exchange(on_gone_, nullptr)) then();
}

}  // namespace conclave::http
