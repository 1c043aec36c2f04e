#pragma once

#include <memory>

#include "caller.hpp"
#include "calls.hpp"
#include "etcd/auth_rpc.pb.h"
#include "etcd/cluster.pb.h"
#include "etcd/election.pb.h"
#include "etcd/kv.pb.h"
#include "etcd/lease.pb.h"
#include "etcd/lock.pb.h"

/// What each method of etcd's services does that has one request and one answer. The same for every encoding; methods.cpp says by
/// which names they are called.
namespace conclave::gateway {

/// A request, kept as long as anything points into it.
template <class Request>
using Ask = std::shared_ptr<const Request>;

void range(const CallContext& context, const Ask<etcdserverpb::RangeRequest>& ask, const CallerPtr& caller);
void put(const CallContext& context, const Ask<etcdserverpb::PutRequest>& ask, const CallerPtr& caller);
void delete_range(const CallContext& context, const Ask<etcdserverpb::DeleteRangeRequest>& ask, const CallerPtr& caller);
void txn(const CallContext& context, const Ask<etcdserverpb::TxnRequest>& ask, const CallerPtr& caller);
void compact(const CallContext& context, const Ask<etcdserverpb::CompactionRequest>& ask, const CallerPtr& caller);

void lease_grant(const CallContext& context, const Ask<etcdserverpb::LeaseGrantRequest>& ask, const CallerPtr& caller);
void lease_revoke(const CallContext& context, const Ask<etcdserverpb::LeaseRevokeRequest>& ask, const CallerPtr& caller);
void lease_time_to_live(const CallContext& context, const Ask<etcdserverpb::LeaseTimeToLiveRequest>& ask, const CallerPtr& caller);
void leases(const CallContext& context, const Ask<etcdserverpb::LeaseLeasesRequest>& ask, const CallerPtr& caller);

void member_list(const CallContext& context, const Ask<etcdserverpb::MemberListRequest>& ask, const CallerPtr& caller);
void member_add(const CallContext& context, const Ask<etcdserverpb::MemberAddRequest>& ask, const CallerPtr& caller);
void member_remove(const CallContext& context, const Ask<etcdserverpb::MemberRemoveRequest>& ask, const CallerPtr& caller);
void member_update(const CallContext& context, const Ask<etcdserverpb::MemberUpdateRequest>& ask, const CallerPtr& caller);
void member_promote(const CallContext& context, const Ask<etcdserverpb::MemberPromoteRequest>& ask, const CallerPtr& caller);

void status(const CallContext& context, const Ask<etcdserverpb::StatusRequest>& ask, const CallerPtr& caller);
void alarm(const CallContext& context, const Ask<etcdserverpb::AlarmRequest>& ask, const CallerPtr& caller);
void defragment(const CallContext& context, const Ask<etcdserverpb::DefragmentRequest>& ask, const CallerPtr& caller);
void hash(const CallContext& context, const Ask<etcdserverpb::HashRequest>& ask, const CallerPtr& caller);
void hash_kv(const CallContext& context, const Ask<etcdserverpb::HashKVRequest>& ask, const CallerPtr& caller);
void move_leader(const CallContext& context, const Ask<etcdserverpb::MoveLeaderRequest>& ask, const CallerPtr& caller);
void downgrade(const CallContext& context, const Ask<etcdserverpb::DowngradeRequest>& ask, const CallerPtr& caller);

void auth_enable(const CallContext& context, const Ask<etcdserverpb::AuthEnableRequest>& ask, const CallerPtr& caller);
void auth_disable(const CallContext& context, const Ask<etcdserverpb::AuthDisableRequest>& ask, const CallerPtr& caller);
void auth_status(const CallContext& context, const Ask<etcdserverpb::AuthStatusRequest>& ask, const CallerPtr& caller);
void authenticate(const CallContext& context, const Ask<etcdserverpb::AuthenticateRequest>& ask, const CallerPtr& caller);

void user_add(const CallContext& context, const Ask<etcdserverpb::AuthUserAddRequest>& ask, const CallerPtr& caller);
void user_get(const CallContext& context, const Ask<etcdserverpb::AuthUserGetRequest>& ask, const CallerPtr& caller);
void user_list(const CallContext& context, const Ask<etcdserverpb::AuthUserListRequest>& ask, const CallerPtr& caller);
void user_delete(const CallContext& context, const Ask<etcdserverpb::AuthUserDeleteRequest>& ask, const CallerPtr& caller);
void user_change_password(const CallContext& context, const Ask<etcdserverpb::AuthUserChangePasswordRequest>& ask,
                          const CallerPtr& caller);
void user_grant_role(const CallContext& context, const Ask<etcdserverpb::AuthUserGrantRoleRequest>& ask, const CallerPtr& caller);
void user_revoke_role(const CallContext& context, const Ask<etcdserverpb::AuthUserRevokeRoleRequest>& ask, const CallerPtr& caller);

void role_add(const CallContext& context, const Ask<etcdserverpb::AuthRoleAddRequest>& ask, const CallerPtr& caller);
void role_get(const CallContext& context, const Ask<etcdserverpb::AuthRoleGetRequest>& ask, const CallerPtr& caller);
void role_list(const CallContext& context, const Ask<etcdserverpb::AuthRoleListRequest>& ask, const CallerPtr& caller);
void role_delete(const CallContext& context, const Ask<etcdserverpb::AuthRoleDeleteRequest>& ask, const CallerPtr& caller);
void role_grant_permission(const CallContext& context, const Ask<etcdserverpb::AuthRoleGrantPermissionRequest>& ask,
                           const CallerPtr& caller);
void role_revoke_permission(const CallContext& context, const Ask<etcdserverpb::AuthRoleRevokePermissionRequest>& ask,
                            const CallerPtr& caller);

void lock(const CallContext& context, const Ask<v3lockpb::LockRequest>& ask, const CallerPtr& caller);
void unlock(const CallContext& context, const Ask<v3lockpb::UnlockRequest>& ask, const CallerPtr& caller);

void campaign(const CallContext& context, const Ask<v3electionpb::CampaignRequest>& ask, const CallerPtr& caller);
void proclaim(const CallContext& context, const Ask<v3electionpb::ProclaimRequest>& ask, const CallerPtr& caller);
void leader(const CallContext& context, const Ask<v3electionpb::LeaderRequest>& ask, const CallerPtr& caller);
void resign(const CallContext& context, const Ask<v3electionpb::ResignRequest>& ask, const CallerPtr& caller);

}  // namespace conclave::gateway
