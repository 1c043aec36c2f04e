"""The options of a client, from arguments and from the variables that all conclave programs read."""
import os
import re
from collections.abc import Iterable

from . import _native as N
from ._checks import Duration, c_text, flag, option_millis, several, wrong_type
from ._convert import new_options

Path = str | os.PathLike[str]

_DEFAULT_ENDPOINT = "127.0.0.1:7400"
_DEFAULT_TIMEOUT_MS = 5000
_CONNECT_TIMEOUT_MS = 2000
_NUMBER = r"[0-9]+(?:\.[0-9]+)?"
_UNITS = {"w(?:eeks?)?": 604800, "d(?:ays?)?": 86400, "h(?:rs?|ours?)?": 3600, "(?-i:(?!M(?![a-zA-Z])))m(?:ins?|inutes?)?": 60,
          "s(?:ecs?|econds?)?": 1, "ms(?:ec)?|milliseconds?": 0.001}


def parse_duration(text: str, name: str) -> float:
    """The seconds of "90", "1m30s" or "0:01:30", as conclavectl reads them."""
    if re.fullmatch(_NUMBER, text):
        return float(text)
    if clock := re.fullmatch(r"(?:([0-9]+)-)?([0-9]+):([0-5]?[0-9])(?::([0-5]?[0-9]))?", text):
        return sum(int(number or 0) * unit for number, unit in zip(clock.groups(), (86400, 3600, 60, 1)))
    parts = re.fullmatch("".join(f"(?:({_NUMBER}) *(?:{unit}) *)?" for unit in _UNITS), text, re.IGNORECASE)
    if not parts or not text:
        raise ValueError(f"{name} must be a duration such as 500ms, 5s or 1m, not {text!r}")
    return sum(float(number or 0) * unit for number, unit in zip(parts.groups(), _UNITS.values()))


def _variable(name: str) -> str | None:
    return os.environ.get("CONCLAVE_" + name) or None


def _text(value: object, name: str, variable: str) -> bytes | None:
    """An empty argument overrides the variable with nothing."""
    return c_text(_variable(variable) if value is None else value, name) or None


def _path(value: object, name: str, variable: str) -> bytes | None:
    value = _variable(variable) if value is None else value
    if value is not None and not isinstance(value, (str, bytes, os.PathLike)):
        raise wrong_type(name, "a path", value)
    # The library reads these files again later, when the working directory may be another.
    return c_text(os.path.join(os.getcwdb(), os.fsencode(value)) if not os.path.isabs(value) else os.fsencode(value), name) if value else None


def _endpoints(endpoints: object) -> tuple[str, bool]:
    """The addresses with commas between, and whether they were given as https URLs."""
    name = "endpoints"
    if endpoints is None:
        name, endpoints = "CONCLAVE_ENDPOINTS", _variable("ENDPOINTS") or _DEFAULT_ENDPOINT
    addresses, schemes = [], set()
    for endpoint in filter(None, map(str.strip, ",".join(several(endpoints, name, (str,))).split(","))):
        match = re.fullmatch(r"(https?)://([^/@]+)/*|([^/@]+)", endpoint)
        if not match:
            raise ValueError(f"{name} must be HOST:PORT or http(s)://HOST:PORT, without a user or a path")
        schemes.add(match[1])
        addresses.append(match[2] or match[3])
    if not addresses:
        raise ValueError(f"{name} must have at least one HOST:PORT")
    if {"http", "https"} <= schemes:
        raise ValueError(f"{name} must not mix http and https")
    return ",".join(addresses), "https" in schemes


def client_options(
        endpoints: str | Iterable[str] | None, *, user: str | None, password: str | None, password_file: Path | None, tls: bool | None,
        ca_file: Path | None, cert_file: Path | None, key_file: Path | None, server_name: str | None, zone: str | None, name: str | None,
        timeout: Duration | None, connect_timeout: Duration | None, session_ttl: Duration | None, exactly_once: bool, follow_leader: bool,
        follow_restore: bool, connection_file: Path | None) -> N.conclave_client_options:
    addresses, is_https = _endpoints(endpoints)
    if password is not None and password_file is not None:
        raise ValueError("only one of password and password_file may be given")
    if timeout is None and (text := _variable("TIMEOUT")):
        timeout_ms = option_millis(parse_duration(text, "CONCLAVE_TIMEOUT"), "CONCLAVE_TIMEOUT")
    else:
        timeout_ms = option_millis(timeout, "timeout") or _DEFAULT_TIMEOUT_MS
    options = new_options(
        N.conclave_client_options, endpoints=c_text(addresses, "endpoints"), name=c_text(name, "name"), request_timeout_ms=timeout_ms,
        connect_timeout_ms=option_millis(connect_timeout, "connect_timeout") or min(timeout_ms, _CONNECT_TIMEOUT_MS),
        session_ttl_ms=option_millis(session_ttl, "session_ttl"), without_session=not flag(exactly_once, "exactly_once"),
        stay=not flag(follow_leader, "follow_leader"), follow_restore=flag(follow_restore, "follow_restore"),
        zone=_text(zone, "zone", "ZONE") if follow_leader else c_text(zone, "zone"), user=_text(user, "user", "USER"),
        password=c_text(password, "password"), password_file=_path(password_file, "password_file", "PASSWORD_FILE") if password is None else None)
    options.connection_file = _path(connection_file, "connection_file", "CONNECTION")
    if options.connection_file and endpoints is None and not _variable("ENDPOINTS"):
        options.endpoints = None
    if tls is not None and not flag(tls, "tls"):
        if options.connection_file:
            raise ValueError('tls is False, but a connection file decides about TLS; connection_file="" ignores CONCLAVE_CONNECTION')
        if is_https or ca_file or cert_file or key_file or server_name:
            raise ValueError("tls is False, but https endpoints, ca_file, cert_file, key_file or server_name ask for TLS")
        return options
    options.tls_ca_file = _path(ca_file, "ca_file", "CACERT")
    options.tls_cert_file = _path(cert_file, "cert_file", "CERT")
    options.tls_key_file = _path(key_file, "key_file", "KEY")
    options.tls_server_name = _text(server_name, "server_name", "SERVER_NAME")
    if bool(options.tls_cert_file) != bool(options.tls_key_file):
        raise ValueError("cert_file (CONCLAVE_CERT) and key_file (CONCLAVE_KEY) must be given together")
    options.tls = bool(tls or is_https or server_name or options.tls_ca_file or options.tls_cert_file)
    return options
