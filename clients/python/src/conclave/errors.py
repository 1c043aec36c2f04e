"""The exceptions of conclave. The class of each says whether the request took effect."""
from . import _native as N


class Error(Exception):
    """The base of conclave's exceptions."""

    code: int = 0
    """The C library's `conclave_code`; 0 if there is none."""
    definite: bool = False
    """True if the request was not carried out and never will be."""


class DefiniteError(Error):
    """The request was not carried out and never will be, so it is safe to repeat."""

    definite = True


class UnknownOutcomeError(Error):
    """The request may have been carried out, or may still be. Read the keys to find out."""


class OutcomeForgottenError(Error):
    """The request was carried out once, but its response was not kept. Do not repeat it."""


class LostError(Error):
    """Something that was held has been lost, and another program may have it now."""


class InvalidArgumentError(DefiniteError, ValueError):
    """The library or the server refused an argument."""


class TooLargeError(InvalidArgumentError):
    """A key, value or transaction exceeds a limit."""


class UnsupportedError(DefiniteError):
    """The server is too old for the request."""


class KeyNotFoundError(DefiniteError):
    """A put was to keep the value or lease of a key that does not exist."""


class FencedError(DefiniteError):
    """A guard did not hold: the lock, leadership or item behind it is no longer held."""


class ConditionFailedError(DefiniteError):
    """A condition of an acknowledgement did not hold. Nothing was written, and the item is still held."""


class CompactedError(DefiniteError):
    """The revision is no longer in the history."""

    oldest_revision: int | None = None
    """For a watch, the first revision at which a new watch can start."""


class FutureRevisionError(DefiniteError):
    """The revision does not exist yet."""


class LeaseNotFoundError(DefiniteError):
    """The lease does not exist or has ended."""


class AlreadyExistsError(DefiniteError):
    """The name or id is taken."""


class LeaseExistsError(AlreadyExistsError):
    """The chosen lease id is taken."""


class SessionExpiredError(DefiniteError):
    """The session, or the lease of a wait, has ended."""


class NoSpaceError(DefiniteError):
    """A quota or the disk is full."""


class UnavailableError(DefiniteError):
    """The cluster cannot accept the request now; try again later."""


class WrongClusterError(DefiniteError):
    """The endpoints now belong to another cluster, for example after a restore."""


class UnauthenticatedError(DefiniteError):
    """The client has no user, or its login was refused."""


class PermissionDeniedError(DefiniteError):
    """The user's roles do not allow the request."""


class HeldError(DefiniteError):
    """Another program holds the lock or waits for it."""


class ClosedError(DefiniteError):
    """The object or its client is closed, or belongs to the parent of this forked process."""


class NotSentError(DefiniteError, TimeoutError):
    """The timeout passed before any member accepted the request."""


class DeadlineExceededError(DefiniteError, TimeoutError):
    """A wait reached its timeout. Nothing is held and nothing was left behind."""


class RequestTimeoutError(UnknownOutcomeError, TimeoutError):
    """The timeout passed after the request may have been sent."""


class ConnectionLostError(UnknownOutcomeError, ConnectionError):
    """The connection broke after the request may have been sent."""


_CLASSES: dict[int, type[Error]] = {
    N.CONCLAVE_INVALID_ARGUMENT: InvalidArgumentError,
    N.CONCLAVE_DUPLICATE_KEY: InvalidArgumentError,
    N.CONCLAVE_TOO_LARGE: TooLargeError,
    N.CONCLAVE_UNSUPPORTED: UnsupportedError,
    N.CONCLAVE_KEY_NOT_FOUND: KeyNotFoundError,
    N.CONCLAVE_FENCED: FencedError,
    N.CONCLAVE_CONDITION_FAILED: ConditionFailedError,
    N.CONCLAVE_COMPACTED: CompactedError,
    N.CONCLAVE_FUTURE_REVISION: FutureRevisionError,
    N.CONCLAVE_LEASE_NOT_FOUND: LeaseNotFoundError,
    N.CONCLAVE_LEASE_EXISTS: LeaseExistsError,
    N.CONCLAVE_ALREADY_EXISTS: AlreadyExistsError,
    N.CONCLAVE_SESSION_EXPIRED: SessionExpiredError,
    N.CONCLAVE_NO_SPACE: NoSpaceError,
    N.CONCLAVE_OUTCOME_FORGOTTEN: OutcomeForgottenError,
    N.CONCLAVE_NOT_LEADER: UnavailableError,
    N.CONCLAVE_NO_LEADER: UnavailableError,
    N.CONCLAVE_DROPPED: UnavailableError,
    N.CONCLAVE_OVERLOADED: UnavailableError,
    N.CONCLAVE_SEQUENCE_WINDOW: UnavailableError,
    N.CONCLAVE_MEMBERSHIP_BUSY: UnavailableError,
    N.CONCLAVE_WRONG_CLUSTER: WrongClusterError,
    N.CONCLAVE_UNAUTHENTICATED: UnauthenticatedError,
    N.CONCLAVE_PERMISSION_DENIED: PermissionDeniedError,
    N.CONCLAVE_HELD: HeldError,
    N.CONCLAVE_SHUTTING_DOWN: ClosedError,
    N.CONCLAVE_NOT_SENT: NotSentError,
    N.CONCLAVE_DEADLINE_EXCEEDED: DeadlineExceededError,
    N.CONCLAVE_TIMEOUT: RequestTimeoutError,
    N.CONCLAVE_CONNECTION_LOST: ConnectionLostError,
}


def error_for(code: int, message: str | bytes | None = None) -> Error:
    """The exception for a `conclave_code`. A code without a class of its own still tells definite from unknown."""
    is_definite = N.conclave_code_certainty(code) == N.CONCLAVE_DEFINITE
    text = message or N.conclave_code_text(code)
    kind = _CLASSES.get(code, DefiniteError if is_definite else UnknownOutcomeError)
    error = kind(text.decode(errors="replace") if isinstance(text, bytes) else text)
    error.code = code
    return error


def check(code: int, error: N.conclave_error | None = None) -> None:
    """Raises the exception for a code that this thread's last C call returned. `error` is that call's, if it has one."""
    if not code:
        return
    if error is None:
        error = N.conclave_error()
        N.conclave_last_error(code, error)
    raise error_for(code, error.message)
