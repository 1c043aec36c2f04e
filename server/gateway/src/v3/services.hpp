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

/// The handlers of etcd's unary methods, shared by gRPC and JSON. methods.cpp maps names and paths to them.
namespace conclave::gateway {

/// Shared, because the engine's operations point into the request.
template <class Request>
using RequestPtr = std::shared_ptr<const Request>;

void range(const CallContext& context, const RequestPtr<etcdserverpb::RangeRequest>& request, const CallerPtr& caller);
void put(const CallContext& context, const RequestPtr<etcdserverpb::PutRequest>& request, const CallerPtr& caller);
void delete_range(const CallContext& context, const RequestPtr<etcdserverpb::DeleteRangeRequest>& request, const CallerPtr& caller);
void txn(const CallContext& context, const RequestPtr<etcdserverpb::TxnRequest>& request, const CallerPtr& caller);
void compact(const CallContext& context, const RequestPtr<etcdserverpb::CompactionRequest>& request, const CallerPtr& caller);

void lease_grant(const CallContext& context, const RequestPtr<etcdserverpb::LeaseGrantRequest>& request, const CallerPtr& caller);
void lease_revoke(const CallContext& context, const RequestPtr<etcdserverpb::LeaseRevokeRequest>& request, const CallerPtr& caller);
void lease_time_to_live(const CallContext& context, const RequestPtr<etcdserverpb::LeaseTimeToLiveRequest>& request,
                        const CallerPtr& caller);
void leases(const CallContext& context, const RequestPtr<etcdserverpb::LeaseLeasesRequest>& request, const CallerPtr& caller);

void member_list(const CallContext& context, const RequestPtr<etcdserverpb::MemberListRequest>& request, const CallerPtr& caller);
void member_add(const CallContext& context, const RequestPtr<etcdserverpb::MemberAddRequest>& request, const CallerPtr& caller);
void member_remove(const CallContext& context, const RequestPtr<etcdserverpb::MemberRemoveRequest>& request,
                   const CallerPtr& caller);
void member_update(const CallContext& context, const RequestPtr<etcdserverpb::MemberUpdateRequest>& request,
                   const CallerPtr& caller);
void member_promote(const CallContext& context, const RequestPtr<etcdserverpb::MemberPromoteRequest>& request,
                    const CallerPtr& caller);

void status(const CallContext& context, const RequestPtr<etcdserverpb::StatusRequest>& request, const CallerPtr& caller);
void alarm(const CallContext& context, const RequestPtr<etcdserverpb::AlarmRequest>& request, const CallerPtr& caller);
void defragment(const CallContext& context, const RequestPtr<etcdserverpb::DefragmentRequest>& request, const CallerPtr& caller);
void hash(const CallContext& context, const RequestPtr<etcdserverpb::HashRequest>& request, const CallerPtr& caller);
void hash_kv(const CallContext& context, const RequestPtr<etcdserverpb::HashKVRequest>& request, const CallerPtr& caller);
void move_leader(const CallContext& context, const RequestPtr<etcdserverpb::MoveLeaderRequest>& request, const CallerPtr& caller);
void downgrade(const CallContext& context, const RequestPtr<etcdserverpb::DowngradeRequest>& request, const CallerPtr& caller);

void auth_enable(const CallContext& context, const RequestPtr<etcdserverpb::AuthEnableRequest>& request, const CallerPtr& caller);
void auth_disable(const CallContext& context, const RequestPtr<etcdserverpb::AuthDisableRequest>& request, const CallerPtr& caller);
void auth_status(const CallContext& context, const RequestPtr<etcdserverpb::AuthStatusRequest>& request, const CallerPtr& caller);
void authenticate(const CallContext& context, const RequestPtr<etcdserverpb::AuthenticateRequest>& request,
                  const CallerPtr& caller);

void user_add(const CallContext& context, const RequestPtr<etcdserverpb::AuthUserAddRequest>& request, const CallerPtr& caller);
void user_get(const CallContext& context, const RequestPtr<etcdserverpb::AuthUserGetRequest>& request, const CallerPtr& caller);
void user_list(const CallContext& context, const RequestPtr<etcdserverpb::AuthUserListRequest>& request, const CallerPtr& caller);
void user_delete(const CallContext& context, const RequestPtr<etcdserverpb::AuthUserDeleteRequest>& request,
                 const CallerPtr& caller);
void user_change_password(const CallContext& context, const RequestPtr<etcdserverpb::AuthUserChangePasswordRequest>& request,
                          const CallerPtr& caller);
void user_grant_role(const CallContext& context, const RequestPtr<etcdserverpb::AuthUserGrantRoleRequest>& request,
                     const CallerPtr& caller);
void user_revoke_role(const CallContext& context, const RequestPtr<etcdserverpb::AuthUserRevokeRoleRequest>& request,
                      const CallerPtr& caller);

void role_add(const CallContext& context, const RequestPtr<etcdserverpb::AuthRoleAddRequest>& request, const CallerPtr& caller);
void role_get(const CallContext& context, const RequestPtr<etcdserverpb::AuthRoleGetRequest>& request, const CallerPtr& caller);
void role_list(const CallContext& context, const RequestPtr<etcdserverpb::AuthRoleListRequest>& request, const CallerPtr& caller);
void role_delete(const CallContext& context, const RequestPtr<etcdserverpb::AuthRoleDeleteRequest>& request,
                 const CallerPtr& caller);
void role_grant_permission(const CallContext& context, const RequestPtr<etcdserverpb::AuthRoleGrantPermissionRequest>& request,
                           const CallerPtr& caller);
void role_revoke_permission(const CallContext& context, const RequestPtr<etcdserverpb::AuthRoleRevokePermissionRequest>& request,
                            const CallerPtr& caller);

void lock(const CallContext& context, const RequestPtr<v3lockpb::LockRequest>& request, const CallerPtr& caller);
void unlock(const CallContext& context, const RequestPtr<v3lockpb::UnlockRequest>& request, const CallerPtr& caller);

void campaign(const CallContext& context, const RequestPtr<v3electionpb::CampaignRequest>& request, const CallerPtr& caller);
void proclaim(const CallContext& context, const RequestPtr<v3electionpb::ProclaimRequest>& request, const CallerPtr& caller);
void leader(const CallContext& context, const RequestPtr<v3electionpb::LeaderRequest>& request, const CallerPtr& caller);
void resign(const CallContext& context, const RequestPtr<v3electionpb::ResignRequest>& request, const CallerPtr& caller);

}  // namespace conclave::gateway
