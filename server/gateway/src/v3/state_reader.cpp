#include "state_reader.hpp"

#include "page_read.hpp"

namespace conclave::gateway {
namespace {

constexpr std::uint64_t page_rows = 4096;

}  // namespace

void StateReader::next(Done done) {
  if (begun_) return read_page(std::move(done));
  // The pages are ordinary range reads, which need no special role. A hash request checks for the root role first.
  context_.link.ask(identity_, engine::HashRequest{},
                    [self = shared_from_this(), done = std::move(done)](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                      if (const auto* refused = refused_in(body)) return done(std::unexpected(api_error(*refused)));
                      self->read_page(done);
                    });
}

void StateReader::read_page(Done done) {
  const auto keep = std::make_shared<const std::string>(from_);
  mvcc::RangeOp op;
  op.keys = {mvcc::KeySelector::Kind::from, *keep, {}};
  op.at = at_;
  op.limit = page_rows;
  op.limit_bytes = page_bytes_;
  // After the first page this member has reached the revision, so later pages need no quorum read.
  context_.link.ask_patiently(
      identity_, [keep, op, serializable = begun_] { return page_read_of(keep, op, serializable); },
      [self = shared_from_this(), done = std::move(done)](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return done(std::unexpected(api_error(*refused)));
        const mvcc::Response* response = response_in(body);
        const auto& rows = std::get<mvcc::RangeResult>(response->body);
        if (self->at_.is_zero()) self->at_ = response->revision;
        self->begun_ = true;
        self->from_ = rows.next_key;
        done(Page{self->context_.head(header, self->at_), rows, !rows.more});
      });
}

}  // namespace conclave::gateway
