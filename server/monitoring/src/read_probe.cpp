#include "conclave/monitoring/read_probe.hpp"

#include <utility>

namespace conclave::monitoring {

ReadProbe::ReadProbe(engine::ClientLinks& next, Deliver deliver) : ForwardingLinks(next), deliver_(std::move(deliver)) {}

void ReadProbe::read(Done done) {
  last_connection_ = last_connection_.next();
  pending_.emplace(last_connection_, std::move(done));
  engine::ReadRequest request;
  request.query = engine::LeaseList{LeaseId(), 1};  // cheap, and it touches no key
  deliver_(engine::ClientConnected{.connection = last_connection_, .identity = {}, .own = true});
  deliver_(engine::ClientAsked{last_connection_, engine::RequestId(1), std::move(request)});
}

void ReadProbe::reply(engine::ConnectionId connection, engine::RequestId request, const engine::ReplyHeader& header,
                      const engine::ReplyBody& body) {
  const auto probe = pending_.extract(connection);
  if (probe.empty()) return ForwardingLinks::reply(connection, request, header, body);
  deliver_(engine::ClientClosed{connection});
  const auto* refused = std::get_if<mvcc::Refused>(&body);
  if (const auto* response = std::get_if<mvcc::ResponsePtr>(&body)) refused = std::get_if<mvcc::Refused>(&(*response)->body);
  probe.mapped()(refused == nullptr ? Result<void>() : fail(refused->code, refused->context));
}

}  // namespace conclave::monitoring
