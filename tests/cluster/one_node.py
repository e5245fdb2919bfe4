"""One node with two shards and passwords, for tests that talk to it through the driver and through its socket."""
from cassandra.cluster import NoHostAvailable
from cassandra.query import tuple_factory
from harness import NO_LOGIN, Cluster, eventually


class OneNode(Cluster):
    """Every role has the password `secret`. The tool runs in the directory `files`."""

    def __init__(self, **settings):
        super().__init__(**{"authenticator": "password", "authorizer": "roles", "superuser_password": "secret", **settings})
        self.node, self.files = self.add(), self.directory / "files"
        self.files.mkdir()

    def login(self, version=4, role="tholos"):
        """Rows are plain tuples."""
        return eventually(lambda: self.connect(role=role, password="secret", profile={"row_factory": tuple_factory},
                                               protocol_version=version, schema_metadata_enabled=False),
                          seconds=30, despite=NoHostAvailable)

    def local(self, *words, code=0, stdin="", **env):
        """Runs the tool through the socket, and returns all that it has printed."""
        __tracebackhide__ = True
        return self.tool(*words, on=self.node.socket, code=code, warnings=True, input=stdin, cwd=self.files, env=NO_LOGIN | env, timeout=60)


def refused(error, session, *statement):
    try:
        session.execute(*statement)
    except error:
        return True
    return False
