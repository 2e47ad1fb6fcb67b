"""The driver of the package etcd3gw, which uses the JSON gateway. The library cannot log in, so the application adds a token to its session."""

import ssl
from collections.abc import Callable, Iterable
from typing import Any

from application import JOB, LIMIT_SECONDS, TLS_FILES, insist, run
from etcd3gw.client import Etcd3Client
from etcd3gw.exceptions import Etcd3Exception
from etcd3gw.lease import Lease
from requests.adapters import HTTPAdapter

token = ""


class HarnessAdapter(HTTPAdapter):
    """Verifies the chain and the name without urllib3's VERIFY_X509_STRICT, because the harness's certificates have no key identifiers."""

    def init_poolmanager(self, *args: Any, **options: Any) -> None:
        super().init_poolmanager(*args, ssl_context=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), **options)


class Client:
    def __init__(self, host: str, port: int) -> None:
        self._client = Etcd3Client(host, port, "https", timeout=LIMIT_SECONDS, api_path="/v3/", **TLS_FILES)
        self._client.session.mount("https://", HarnessAdapter())
        # Otherwise REQUESTS_CA_BUNDLE and CURL_CA_BUNDLE would take precedence over ca_cert.
        self._client.session.trust_env = False

    def log_in(self) -> None:
        global token
        self._client.session.headers.pop("Authorization", None)
        token = self._client.post(self._client.get_url("/auth/authenticate"), json=JOB["user"])["token"]

    def _with_token(self, request: Callable[[], Any]) -> Any:
        self._client.session.headers["Authorization"] = token
        try:
            return request()
        except Etcd3Exception as error:
            if "invalid auth token" not in str(error.detail_text):
                raise
        self.log_in()
        self._client.session.headers["Authorization"] = token
        return request()

    def put(self, key: str) -> None:
        self._with_token(lambda: self._client.put(key, "value"))

    def get(self, key: str) -> None:
        self._with_token(lambda: self._client.get(key))

    def grant(self, seconds: int) -> int:
        return self._with_token(lambda: self._client.lease(seconds).id)

    def renew(self, lease: int) -> bool:
        return self._with_token(Lease(lease, self._client).refresh) > 0

    def watch(self, key: str) -> Iterable[object]:
        return self._with_token(lambda: self._client.watch(key)[0])

    def close(self) -> None:
        self._client.session.close()


host, port = JOB["instances"][0]["urls"][0].removeprefix("https://").split(":")
insist(Client(host, int(port)).log_in)
run(Client)
