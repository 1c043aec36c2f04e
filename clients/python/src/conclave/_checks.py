"""Checks of arguments. ctypes wraps numbers and cuts texts silently, so every argument passes one of these before it reaches C."""
import inspect
import math
from collections.abc import Iterable, Mapping
from datetime import timedelta
from typing import TypeVar, cast

Data = str | bytes | bytearray | memoryview
Duration = float | timedelta
T = TypeVar("T")

# The library's clocks count nanoseconds in 64 bits.
_MILLIS_MAX = 100 * 365 * 24 * 3600 * 1000


def wrong_type(name: str, expected: str, value: object) -> TypeError:
    return TypeError(f"{name} must be {expected}, not {type(value).__name__}")


def not_a_generator(result: T) -> T:
    """For the result of a user's function. One that contains `yield` has not run at all."""
    if inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError("the function must not be a generator: its body would never run")
    return result


def to_bytes(value: object, name: str) -> bytes:
    if isinstance(value, str):
        try:
            return value.encode()
        except UnicodeEncodeError as error:
            raise ValueError(f"{name} cannot be encoded as UTF-8: {error.reason}") from None
    if type(value) is bytes:
        return value
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    raise wrong_type(name, "str or bytes", value)


def c_text(value: object, name: str) -> bytes | None:
    """For a `const char*`; None becomes NULL."""
    if value is None:
        return None
    if not isinstance(value, (str, bytes)):
        raise wrong_type(name, "str", value)
    text = to_bytes(value, name)
    if b"\0" in text:
        raise ValueError(f"{name} must not contain a NUL character")
    return text


def required_text(value: object, name: str) -> bytes:
    text = c_text(value, name)
    if text is None:
        raise wrong_type(name, "str", value)
    if not text:
        raise ValueError(f"{name} must not be empty")
    return text


def integer(value: object, name: str, low: int, high: int) -> int:
    if not isinstance(value, int) or isinstance(value, bool):
        raise wrong_type(name, "an int", value)
    if not low <= value <= high:
        raise ValueError(f"{name} must be between {low} and {high}, not {value}")
    return value


def unsigned(value: object, name: str) -> int:
    return integer(value, name, 0, 2**64 - 1)


def signed(value: object, name: str) -> int:
    return integer(value, name, -2**63, 2**63 - 1)


def positive_or_none(value: object, name: str) -> int:
    """For fields in which C reads 0 as "not set": an explicit 0 would silently mean something else."""
    return 0 if value is None else integer(value, name, 1, 2**64 - 1)


def flag(value: object, name: str) -> bool:
    if not isinstance(value, bool):
        raise wrong_type(name, "True or False", value)
    return value


def choice(value: object, name: str, choices: Mapping[str, T]) -> T:
    expected = "one of " + ", ".join(map(repr, choices))
    if not isinstance(value, str):
        raise wrong_type(name, expected, value)
    if value not in choices:
        raise ValueError(f"{name} must be {expected}, not {value!r}")
    return choices[value]


def several(value: object, name: str, kinds: tuple[type[T], ...]) -> tuple[T, ...]:
    """One object of these kinds, or an iterable of them."""
    if isinstance(value, kinds):
        return (cast(T, value),)
    expected = " or ".join(kind.__name__ for kind in kinds)
    if not isinstance(value, Iterable) or isinstance(value, (str, bytes)):
        raise wrong_type(name, f"a list of {expected}", value)
    items = tuple(value)
    for item in items:
        if not isinstance(item, kinds):
            raise wrong_type(f"each entry of {name}", expected, item)
    return items


def millis(value: object, name: str) -> int:
    """Rounds up, so that a short time does not become 0, which has a meaning of its own."""
    if isinstance(value, timedelta):
        value = value.total_seconds()
    if not isinstance(value, (int, float)) or isinstance(value, bool):
        raise wrong_type(name, "seconds or a timedelta", value)
    if not value >= 0:
        raise ValueError(f"{name} must be zero or more seconds, not {value}")
    if value * 1000 >= _MILLIS_MAX:
        return _MILLIS_MAX
    return max(math.ceil(round(value * 1000, 3)), 1 if value else 0)


def option_millis(value: object, name: str) -> int:
    """For fields in which C reads 0 as the default."""
    if value is None:
        return 0
    if (result := millis(value, name)) == 0:
        raise ValueError(f"{name} must be more than zero")
    return result


def seconds_or_none(timeout: object) -> float | None:
    return None if timeout is None else millis(timeout, "timeout") / 1000
