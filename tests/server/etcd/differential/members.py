"""The service Cluster, and MoveLeader, against an etcd of three members. Members are named by their role, since IDs and URLs differ."""
from harness import free_ports, wait_for

from .api import Disturbed

UNKNOWN_MEMBER = 12345


class Members:
    """One side's members. `ids` has "leader", "follower", "other", and the members that a scenario adds."""

    def __init__(self, side):
        self.side = side
        statuses = wait_for("all members have one leader", self.agreed_statuses)
        order = sorted(range(3), key=lambda i: statuses[i]["header"]["member_id"] != statuses[i]["leader"])
        self.clients = {role: side.clients[i] for role, i in zip(("leader", "follower", "other"), order)}
        self.ids = {role: statuses[i]["header"]["member_id"] for role, i in zip(self.clients, order)}
        self.term = statuses[0]["raftTerm"]
        self.urls = {member["ID"]: member["peerURLs"] for member in side.call("MemberList")["members"]}

    def agreed_statuses(self):
        statuses = [client.call("Status", {}) for client in self.side.clients]
        return len({(status.get("leader"), status.get("raftTerm")) for status in statuses}) == 1 and "leader" in statuses[0] and statuses

    def check_term(self):
        if self.clients["leader"].call("Status", {}).get("raftTerm") != self.term:
            raise Disturbed("an election")

    def settle(self, role):
        """etcd drops a change of the membership while its leader has not applied the previous one."""
        for at in ("other", "leader", role):
            self.side.client = self.clients[at]
            self.side.call("Put", key=b"settle")

    def resolve(self, request):
        ids = {field: self.ids[value] for field, value in request.items() if field in ("ID", "targetID") and isinstance(value, str)}
        taken = {"peerURLs": self.urls[self.ids["other"]]} if request.get("peerURLs") == "taken" else {}
        return {**request, **ids, **taken}

    def describe(self, response):
        def member(fields):
            role = next((role for role, number in self.ids.items() if number == fields["ID"]), "unknown")
            urls = "its own" if fields.get("peerURLs") == self.urls.get(fields["ID"]) else fields.get("peerURLs")
            return {**fields, "ID": role, "name": "name" in fields, "peerURLs": urls, "clientURLs": len(fields.get("clientURLs", []))}

        described = dict(response)
        if "member" in response:
            described["member"] = member(response["member"])
        if "members" in response:
            described["members"] = sorted(map(member, response["members"]), key=lambda fields: fields["ID"])
        return described


class Memberships:
    def __init__(self, pair):
        self.pair = pair
        self.sides = [Members(side) for side in pair.sides]

    def call(self, role, method, **request):
        """Returns whether etcd and conclave succeeded."""
        results = []
        for members in self.sides:
            members.settle(role)
            members.check_term()
            result = members.side.result_of(method, members.resolve(request))
            if "member" in result:
                members.ids["new"] = result["member"]["ID"]
            if "code" in result:
                members.check_term()
            results.append(members.describe(result))
        self.pair.compare(method, {**request, "sent to": role}, *results)
        return ["code" not in result for result in results]

    def remove_where_added(self, added):
        for members, has_it in zip(self.sides, added):
            if has_it:
                members.settle("leader")
                assert "code" not in members.side.result_of("MemberRemove", {"ID": members.ids.pop("new")})


def new_url():
    """Nothing listens there, so the member never starts. etcd makes an ID of the URL and the time, so a URL is used only once."""
    return f"http://127.0.0.1:{free_ports(1)[0]}"


def member_changes(pair):
    both = Memberships(pair)
    for role in ("leader", "follower"):
        both.call(role, "MemberList")
        both.call(role, "MemberList", linearizable=True)
        for urls in ([], [""], ["127.0.0.1:1"], ["ftp://127.0.0.1:1"], ["http://127.0.0.1"], [new_url() + "/path"], "taken"):
            both.call(role, "MemberAdd", peerURLs=urls, isLearner=True)
        for member in (0, UNKNOWN_MEMBER):
            both.call(role, "MemberRemove", ID=member)
            both.call(role, "MemberUpdate", ID=member, peerURLs=[new_url()])
            both.call(role, "MemberPromote", ID=member)
            both.call(role, "MoveLeader", targetID=member)
        both.call(role, "MemberPromote", ID="other")
        both.call(role, "MoveLeader", targetID="leader")
        for is_learner in (True, False):
            added = both.call(role, "MemberAdd", peerURLs=[new_url()], isLearner=is_learner)
            if not all(added):
                both.remove_where_added(added)
                continue
            both.call(role, "MemberUpdate", ID="new", peerURLs="taken")
            if is_learner:
                both.call(role, "MemberPromote", ID="new")
                both.call(role, "MoveLeader", targetID="new")
            else:  # after an update etcd 3.5 lists a learner as a voter
                both.call(role, "MemberUpdate", ID="new", peerURLs=[new_url()])
            both.call(role, "MemberList")
            both.call(role, "MemberRemove", ID="new")
            both.call(role, "MemberRemove", ID="new")
    both.remove_where_added(both.call("leader", "MemberAdd", peerURLs=[new_url(), new_url()], isLearner=True))

    both.call("leader", "MoveLeader", targetID="follower")
    expected = [members.ids["follower"] for members in both.sides]
    both = Memberships(pair)
    if [members.ids["leader"] for members in both.sides] != expected:
        raise Disturbed("another member than the target of MoveLeader leads")
    both.call("follower", "MemberRemove", ID="leader")
