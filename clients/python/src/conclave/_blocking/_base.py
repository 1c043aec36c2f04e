# Generated from aio/_base.py by tools/generate.py. Do not edit.
# flake8: noqa: E127, E128
"""What the parts of Client share."""
from ._runtime import Runtime


class ClientBase:
    _runtime: Runtime
