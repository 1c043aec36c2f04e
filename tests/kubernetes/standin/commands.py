"""Running short commands."""
import subprocess

from harness import TIMEOUT, Failure


def run(*words: object, stdin: str = "", timeout: float = 2 * TIMEOUT) -> str:
    """Returns the standard output. Raises Failure, with all output, unless the exit code is 0."""
    command = [str(word) for word in words]
    ran = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=timeout, check=False)
    if ran.returncode != 0:
        raise Failure(f"{' '.join(command)} exited with code {ran.returncode}:\n{ran.stdout}{ran.stderr}")
    return ran.stdout
