"""The application around a library that takes one endpoint and renews no lease by itself, as etcd3 and etcd3gw do.

It keeps one client, and replaces it by one for the next endpoint after any error. It repeats a renewal, but no other request, and it does
not restart a watch. src/clients/protocol.ts describes the argument and the output.
"""

import json
import os
import random
import sys
import threading
import time
from collections.abc import Callable, Iterable
from typing import Any, Protocol
from urllib.parse import urlparse

JOB: dict[str, Any] = json.loads(sys.argv[1])
LIMIT_SECONDS: float = JOB["limitMs"] / 1000
RETRY_SECONDS = 0.5
# Both libraries give their TLS files these names.
TLS_FILES: dict[str, str] = {
    "ca_cert": JOB["tls"]["authorityFile"],
    "cert_cert": JOB["tls"]["certFile"],
    "cert_key": JOB["tls"]["keyFile"],
}


class Client(Protocol):
    def put(self, key: str) -> None: ...

    def get(self, key: str) -> None: ...

    def grant(self, seconds: int) -> int: ...

    def renew(self, lease: int) -> bool:
        """Returns whether the lease still exists."""

    def watch(self, key: str) -> Iterable[object]: ...

    def close(self) -> None: ...


Connect = Callable[[str, int], Client]


def now_ms() -> float:
    return time.time() * 1000


def report(route: str, kind: str, session: int = 0, sent_ms: float = 0, error: Exception | None = None) -> None:
    text = "" if error is None else repr(error)[:300]
    line = {"route": route, "kind": kind, "session": session, "atMs": now_ms(), "sentMs": sent_ms, "error": text}
    os.write(1, f"{json.dumps(line)}\n".encode())


def later(seconds: float, work: Callable[..., None], *arguments: object) -> None:
    threading.Timer(seconds, work, arguments).start()


def insist(step: Callable[[], Any]) -> Any:
    """Repeats a step of the start, which can time out while all other clients start too."""
    while True:
        try:
            return step()
        except Exception as error:
            print(f"the start is delayed: {error!r}", file=sys.stderr)
            time.sleep(RETRY_SECONDS)


def open_client(connect: Connect, url: str) -> Client:
    parts = urlparse(url)
    return connect(parts.hostname, parts.port)


class Failover:
    def __init__(self, connect: Connect, urls: list[str]) -> None:
        self._connect, self._urls, self._moves = connect, urls, 0
        self._lock = threading.Lock()
        self.client = open_client(connect, urls[0])

    def call(self, request: Callable[[Client], Any]) -> Any:
        client = self.client
        try:
            return request(client)
        except Exception:
            with self._lock:
                # Other requests on the same client may fail too, and must not move the application again.
                if client is self.client:
                    self._moves += 1
                    self.client = open_client(self._connect, self._urls[self._moves % len(self._urls)])
                    later(LIMIT_SECONDS, client.close)
            raise


def keep_alive(route: str, session: int, failover: Failover) -> None:
    lease = insist(lambda: failover.client.grant(JOB["leaseSeconds"]))
    while True:
        try:
            if not failover.call(lambda client: client.renew(lease)):
                return report(route, "leaseLost", session)
            report(route, "renewed", session)
            time.sleep(JOB["leaseSeconds"] / 3)
        except Exception as error:
            print(f"{time.strftime('%X')} {route} {session}: a renewal failed: {error!r}", file=sys.stderr)
            time.sleep(RETRY_SECONDS)


def watch(route: str, session: int, client: Client) -> None:
    try:
        for _ in insist(lambda: client.watch(JOB["watchKey"])):
            report(route, "event", session)
        report(route, "watchEnded", session)
    except Exception as error:
        report(route, "watchEnded", session, error=error)
    # Otherwise, etcd3 reopens its stream in a busy loop for as long as the member is unreachable.
    client.close()


def send(route: str, failover: Failover, request: Callable[[Client], None]) -> None:
    sent_ms = now_ms()
    try:
        failover.call(request)
        report(route, "request", sent_ms=sent_ms)
    except Exception as error:
        report(route, "request", sent_ms=sent_ms, error=error)


def send_requests(route: str, failover: Failover, interval: float) -> None:
    key = JOB["requestKey"]
    insist(lambda: failover.client.get(key))
    while True:
        for request in (lambda client: client.put(key), lambda client: client.get(key)):
            later(random.uniform(0, interval), send, route, failover, request)
        time.sleep(interval)


def run(connect: Connect) -> None:
    for instance in JOB["instances"]:
        route = instance["route"]
        for n, session in enumerate(instance["sessions"]):
            later(0, keep_alive, route, n, Failover(connect, session["urls"]))
            later(0, watch, route, n, open_client(connect, session["urls"][0]))
        later(0, send_requests, route, Failover(connect, instance["urls"]), instance["intervalMs"] / 1000)
    sys.stdin.read()
    os._exit(0)
