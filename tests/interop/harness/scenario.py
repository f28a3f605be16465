"""The list of scenarios, and the checks that scenarios use."""
import dataclasses
import random
import typing

QUICK_WAIT_S = 20
SCENARIOS = []

# The content of every download and upload. No two parts of it are equal, so lost or reordered bytes are noticed.
DATA = random.Random(1).randbytes(32 << 20)
TEXT = b''.join(b'line %d of a text that compresses well\n' % number for number in range(5000))


@dataclasses.dataclass
class Scenario:
    name: str
    upstream: str  # a key of servers.UPSTREAMS
    run: typing.Callable  # takes a client.Site, and raises an exception if the scenario fails
    tls: bool = False  # the client connects with TLS, and ALPN offers HTTP/2 and HTTP/1.1
    h2c: bool = False  # the client speaks HTTP/2 without TLS
    ipv6: bool = False  # the proxy listens on ::1
    source: str = ''  # a loopback address of its own, for a scenario that could use up a limit per client address
    websocket: bool = False
    strip_prefix: str = ''
    client: str = ''  # 'go' or 'chromium': a client that must be prepared first
    wait_s: int = 0  # how long the scenario waits on purpose
    costly: bool = False  # needs too much CPU time for the quick run
    exception: str = ''  # words from its row in the table of rejected requests in docs/reference/http.md

    @property
    def is_quick(self):
        return not (self.costly or self.wait_s > QUICK_WAIT_S or self.client == 'chromium' or self.upstream == 'tomcat')


def scenario(name, upstream, **options):
    """Registers the decorated function. The name of its file is the first part of the scenario's name."""
    def register(run):
        subject = run.__module__.rpartition('.')[2]
        full_name = f'{subject}: {name}'
        if any(known.name == full_name for known in SCENARIOS):
            raise ValueError(f"two scenarios are named '{full_name}'")
        SCENARIOS.append(Scenario(full_name, upstream, run, **options))
        return run
    return register


class Failure(Exception):
    """The client or the server did not see what the scenario expects."""


class WrongStatus(Failure):
    def __init__(self, status, expected, body):
        super().__init__(f'status {status}, expected {expected}: {shorten(body)}')
        self.status = status


def shorten(value):
    text = repr(value)
    return text if len(text) <= 160 else f'{text[:140]}... (length {len(value)})'


def equal(actual, expected, what):
    if actual != expected:
        raise Failure(f'{what} is {shorten(actual)}, expected {shorten(expected)}')


def contains(actual, part, what):
    if part not in actual:
        raise Failure(f'{what} is {shorten(actual)}, expected it to contain {shorten(part)}')


def require(condition, message):
    if not condition:
        raise Failure(message)
