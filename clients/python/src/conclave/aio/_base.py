"""What the parts of Client share."""
from ._runtime import Runtime


class ClientBase:
    _runtime: Runtime
