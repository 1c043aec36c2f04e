"""conclave from a build directory, with its defaults."""
from harness import Cluster


class Conclave(Cluster):
    name = "conclave"

    def __init__(self, directory, programs, flags=(), http=False):
        super().__init__(programs, 3, flags, http_host="127.0.0.1" if http else None, parent=directory)
        self.start_options["start_new_session"] = True

    def start(self, *which):
        """Waiting here would add a metrics port, which is no default."""
        self.launch(*which)
