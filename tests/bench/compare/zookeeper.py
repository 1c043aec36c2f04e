"""ZooKeeper as Debian packages it. forceSync, the default, flushes the log before a write is acknowledged."""
import os
import socket

from harness import Group, Process, free_ports, processes

JAR = "/usr/share/java/zookeeper.jar"
HEAP = "-Xmx1000m"  # what its own start script takes if nothing is said


class Server(Process):
    def __init__(self, group, number):
        super().__init__(group, f"n{number}")
        self.number, self.directory = number, group.directory / self.name
        self.client, self.peer, self.election = free_ports(3)

    def prepare(self):
        directory = self.directory
        directory.mkdir()
        servers = [f"server.{one.number}=127.0.0.1:{one.peer}:{one.election}" for one in self.group.nodes.values()]
        lines = [f"dataDir={directory}", f"clientPort={self.client}", "clientPortAddress=127.0.0.1", "tickTime=2000",
                 "initLimit=10", "syncLimit=5", "maxClientCnxns=0", "admin.enableServer=false", "4lw.commands.whitelist=srvr",
                 *servers]
        with open(os.path.join(directory, "zoo.cfg"), "w", encoding="ascii") as file:
            file.write("\n".join(lines) + "\n")
        with open(os.path.join(directory, "myid"), "w", encoding="ascii") as file:
            file.write(f"{self.number}\n")

    def command(self):
        return ["java", HEAP, "-cp", JAR, "-Dzookeeper.forceSync=yes", "org.apache.zookeeper.server.quorum.QuorumPeerMain", self.directory / "zoo.cfg"]

    def is_healthy(self):
        with socket.create_connection(("127.0.0.1", self.client), timeout=2) as connection:
            connection.sendall(b"srvr")
            answer = b""
            while data := connection.recv(4096):
                answer += data
        return b"Mode: leader" in answer or b"Mode: follower" in answer


class ZooKeeper(Group):
    name = "zookeeper"

    def __init__(self, directory):
        super().__init__(parent=directory)
        self.start_options["start_new_session"] = True
        for server in [Server(self, number) for number in (1, 2, 3)]:
            server.prepare()

    def client_addresses(self):
        return [f"127.0.0.1:{server.client}" for server in self.nodes.values()]

    @staticmethod
    def version():
        package = processes.output_of(["dpkg-query", "-W", "-f=${Version}", "zookeeper"])
        return package.split("-")[0] or "unknown"
