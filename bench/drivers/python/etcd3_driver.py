"""The driver of the package etcd3, which uses gRPC. Its certificate names its user."""

from collections.abc import Iterable

import etcd3
from application import LIMIT_SECONDS, TLS_FILES, run


class Client:
    def __init__(self, host: str, port: int) -> None:
        self._client = etcd3.client(host, port, timeout=LIMIT_SECONDS, **TLS_FILES)

    def put(self, key: str) -> None:
        self._client.put(key, "value")

    def get(self, key: str) -> None:
        self._client.get(key)

    def grant(self, seconds: int) -> int:
        return self._client.lease(seconds).id

    def renew(self, lease: int) -> bool:
        return list(self._client.refresh_lease(lease))[0].TTL > 0

    def watch(self, key: str) -> Iterable[object]:
        return self._client.watch(key)[0]

    def close(self) -> None:
        self._client.close()


run(Client)
