"""The bases of objects that hold nothing themselves, and so continue in a forked child with a connection of its own."""
from .._handles import Handle
from ._runtime import Runtime


class ClientBase:
    def __init__(self, runtime: Runtime) -> None:
        self._origin = runtime

    @property
    def _runtime(self) -> Runtime:
        return self._origin.in_this_process()


class RecipeBase(ClientBase):
    def __init__(self, runtime: Runtime, handle: Handle) -> None:
        """`handle` is from `Runtime.create_recipe`."""
        super().__init__(runtime)
        self._handles = {runtime: handle}

    @property
    def _handle(self) -> Handle:
        runtime = self._runtime
        if runtime not in self._handles:
            self._handles.setdefault(runtime, runtime.create_recipe(*self._handles[self._origin].made_by))
        return self._handles[runtime]
