"""What a client presents to the nodes. Each new connection reads the certificates and asks for the password again."""

import base64
import inspect
import ssl
from pathlib import Path

from ._errors import LOG, Error
from ._settings import Settings


class Login:
    """Thread-safe."""

    def __init__(self, settings: Settings) -> None:
        paths = settings.get("ca"), settings.get("certificate"), settings.get("key")
        self._ca, self._certificate, self._key = files = [Path(path).absolute() if path else None for path in paths]
        self._tls, self.server_name = settings.get("tls", self._ca is not None), settings.get("server_name", "")
        self.timeout = settings.get("timeout", 10)
        if (self._certificate or self._key) and not (self._tls and self._certificate and self._key):
            raise ValueError("a client certificate needs ca, certificate and key")
        if (self._ca or self.server_name) and not self._tls:
            raise ValueError("ca and server_name are for TLS, which is off")
        for path in filter(None, files):
            path.read_bytes()  # Unlike that of ssl, this error names the file.
        self._user, self._password = settings.get("user", ""), settings.get("password", "")
        self.password_changes = callable(self._password)
        if inspect.iscoroutinefunction(self._password) or not (self.password_changes or isinstance(self._password, str) or not self._user):
            raise TypeError("password must be a string, or an ordinary function that returns one")
        self.cluster = b""  # Nodes of another cluster refuse the calls.
        try:
            self._context = self._read_files()
        except ssl.SSLError as error:
            raise Error("INVALID_ARGUMENT", f"`ca`, `certificate` or `key` is no fitting PEM file: {error}") from None

    def tls_context(self) -> ssl.SSLContext | None:
        try:
            self._context = self._read_files()
        except OSError as error:  # They may be half replaced.
            LOG.warning("the TLS files cannot be read, so their earlier contents are used: %s", error)
        return self._context

    def authorization(self) -> list[tuple[str, str]]:
        """It blocks for as long as the application's callback does."""
        if not self._user:
            return []
        try:
            password = self._password() if callable(self._password) else self._password
            if not isinstance(password, str):
                raise TypeError(f"the password must be a string, not {type(password).__name__}")
        except Exception as error:
            LOG.warning("the password callback has failed", exc_info=True)
            raise ConnectionError(f"the password callback has raised {type(error).__name__}") from error
        return [("authorization", "Basic " + base64.b64encode(f"{self._user}:{password}".encode()).decode())]

    def cluster_header(self) -> list[tuple[str, str]]:
        return [("tholos-cluster-bin", base64.b64encode(self.cluster).decode().rstrip("="))] if self.cluster else []

    def _read_files(self) -> ssl.SSLContext | None:
        if not self._tls:
            return None
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.set_alpn_protocols(["h2"])
        if self._ca:
            context.load_verify_locations(self._ca)
        else:
            context.load_default_certs()
        if self._certificate:
            context.load_cert_chain(self._certificate, self._key, password="")  # An encrypted key must not prompt.
        return context
