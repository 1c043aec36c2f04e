"""Real members that come, go and move."""
import json
import os
import subprocess

from harness import Member, MemberGroup, wait_for


class Fleet(MemberGroup):
    """Members that come and go. Clients know only those that run."""

    def client_addresses(self) -> list[str]:
        return [node.endpoint for node in self.running()]

    def join(self, name: str, *flags: str) -> Member:
        """A new member that knows the endpoints of the cluster and nothing else."""
        node = self.add(name, "--join", self.endpoints(), *flags)
        node.start()
        return node

    def run(self, *words: object) -> subprocess.CompletedProcess[str]:
        return self.ctl(*words, code=None)

    def await_members(self, **roles: str) -> None:
        """Every member has this view, so that it does not matter which one responds next."""
        for node in self.running():
            node.await_caught_up()  # it may only have been launched, and a joining member lists nothing
            wait_for(f"{node.name} lists {roles}", lambda: self.roles(endpoints=node.endpoint) == roles, details=self.roles)

    def await_leader(self) -> Member:
        return wait_for("a leader", lambda: next((self[status["name"]] for status in self.statuses() if status["role"] == "leader"), None))

    def apply(self, **settings: object) -> str:
        path = os.path.join(self.directory, "cluster.toml")
        with open(path, "w", encoding="ascii") as file:
            for key, value in settings.items():
                file.write(f"{key.replace('_', '-')} = {json.dumps(value)}\n")
        return self.ctl("cluster", "apply", path).stdout
