"""./dev demo: the real programs and their packaged steps on three pretend machines. story.py is the place to start reading."""


class DemoError(Exception):
    """The fleet broke a promise, or could not run. The message is for the user."""
