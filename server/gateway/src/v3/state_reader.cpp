#include "state_reader.hpp"

namespace conclave::gateway {
namespace {

constexpr std::uint64_t bytes_at_a_time = 256 * 1024;

}  // namespace

void StateReader::next(Done done) {
  if (begun_) return read_page(std::move(done));
  // To the engine the pages are ordinary ranges. Its hash has the rule that is wanted here: only root reads the whole state.
  context_.link.ask(identity_, engine::HashRequest{},
                    [self = shared_from_this(), done = std::move(done)](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                      if (const auto* refused = refused_in(body)) return done(nullptr, api_error(*refused));
                      self->read_page(done);
                    });
}

void StateReader::read_page(Done done) {
  const auto keep = std::make_shared<const std::string>(from_);
  mvcc::RangeOp op;
  op.keys = {mvcc::KeySelector::Kind::from, *keep, {}};
  op.at = at_;
  op.limit_bytes = bytes_at_a_time;
  // Once the first page is here, this member has reached the revision.
  context_.link.ask_patiently(
      identity_, [keep, op, serializable = begun_] { return read_of(keep, op, serializable); },
      [self = shared_from_this(), done = std::move(done)](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return done(nullptr, api_error(*refused));
        const mvcc::Response* response = response_in(body);
        const auto& rows = std::get<mvcc::RangeResult>(response->body);
        if (self->at_.is_zero()) self->at_ = response->revision;
        self->begun_ = true;
        self->from_ = rows.next_key;
        const Page page{self->context_.head(header, self->at_), rows, !rows.more};
        done(&page, {});
      });
}

}  // namespace conclave::gateway
