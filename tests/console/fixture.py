"""The cluster and the browser window of the console's tests."""
import base64
import http.client
import json
import mimetypes
from contextlib import closing, contextmanager
from pathlib import Path

from harness import Cluster, tool, wait_for
from playwright.sync_api import expect

SOURCES = Path(__file__).resolve().parents[2] / "console"
PORT = 9180
TIMEOUT_MS = 60_000
PASSWORD = "pässword:of-the-tests"
MARKUP = "<img src=x onerror=alert(1)>"
ORDERS = 250


def settings(**values):
    return [word for name, value in values.items() for word in ("--set", f"{name}={value}")]


def request(host, path, statement=None, tls=None, **headers):
    """Sends GET, or POST with a statement, as the role admin. The response has its body in `text`."""
    connection = (http.client.HTTPSConnection(host, PORT, timeout=60, context=tls) if tls
                  else http.client.HTTPConnection(host, PORT, timeout=60))
    login = "Basic " + base64.b64encode(f"admin:{PASSWORD}".encode()).decode()
    headers = {"Authorization": login, "Content-Type": "application/json", **headers}
    with closing(connection):
        connection.request("POST" if statement else "GET", path,
                           statement and json.dumps({"query": statement, "consistency": "QUORUM"}),
                           {name: value for name, value in headers.items() if value is not None})
        response = connection.getresponse()
        response.text = response.read().decode()
        return response


def responds(*arguments, **options):
    try:
        return request(*arguments, **options).status == 200
    except ConnectionError:
        return False


class ShopCluster(Cluster):
    """Nodes on three racks, with passwords, permissions and an audit log."""

    def __init__(self, directory, prefix, size=3, **values):
        super().__init__(directory, prefix, size)
        self.values = {"slow_request": "1ms", **values}

    def start(self, number):
        self.flags = ["--shards", "1", *settings(
            rack=f"r{3 if number == 4 else (number - 1) % 3 + 1}", authenticator="password", authorizer="roles", superuser="admin",
            superuser_password=PASSWORD, audit_log="audit.log", audit_statements="shop:clerk", **self.values)]
        super().start(number)

    def tool(self, *words, **options):
        socket = self.directory / "1/tholos.sock"
        wait_for("the first node's socket", socket.exists)
        return tool("--host", socket, *words, **options)

    def fill(self):
        orders = "".join(f"INSERT INTO shop.orders (customer, id, item, total) VALUES ('ada', {n}, 'Item {n}', {n}.50);"
                         for n in range(ORDERS))
        self.cql(f"""CONSISTENCY ALL;
            CREATE KEYSPACE shop WITH replication = {{'class': 'NetworkTopologyStrategy', 'replication_factor': 3}};
            CREATE TABLE shop.orders (customer text, id int, item text, total decimal, PRIMARY KEY (customer, id));
            CREATE TABLE shop.salaries (name text PRIMARY KEY, amount bigint);
            CREATE TABLE shop."Notes" (key text PRIMARY KEY, "{MARKUP}" text) WITH comment = '{MARKUP}';
            BEGIN UNLOGGED BATCH {orders} APPLY BATCH;
            INSERT INTO shop.salaries (name, amount) VALUES ('ada', 9223372036854775807);
            CREATE ROLE clerk WITH PASSWORD = '{PASSWORD}' AND LOGIN = true;
            GRANT SELECT ON shop.orders TO clerk""")
        self.tool("flush")
        wait_for("the superuser", lambda: responds(self.address(), "/console/query", "SELECT * FROM system.local"))

    def rows(self, statement):
        response = request(self.address(), "/console/query", statement)
        assert response.status == 200, response.text
        return json.loads(response.text).get("rows")

    @contextmanager
    def separate_node(self, number, **values):
        """A cluster of one node with other settings. Yields its address."""
        other = Cluster(self.directory / f"separate{number}", self.prefix, 1, "--shards", "1", *settings(**values))
        other.address = lambda _=1: self.address(number)
        other.start(1)
        try:
            wait_for("the separate node", lambda: responds(other.address(), "/readyz"))
            yield other.address()
        finally:
            other.kill(1)


class Console:
    def __init__(self, cluster, browser, options):
        self.cluster, self.options = cluster, options
        self.context = browser.new_context(ignore_https_errors=True)
        self.context.set_default_timeout(TIMEOUT_MS)
        expect.set_options(timeout=TIMEOUT_MS)
        if options.sources:
            self.headers = dict(request(cluster.address(), "/console/").getheaders())
            del self.headers["Content-Length"], self.headers["Content-Type"]
            self.context.route(lambda url: self.source_of(url).is_file(), self.serve_source)

    @staticmethod
    def source_of(url):
        return SOURCES / (url.partition("#")[0].rpartition("/")[2] or "index.html")

    def serve_source(self, route):
        path = self.source_of(route.request.url)
        route.fulfill(body=path.read_bytes(), headers=self.headers, content_type=mimetypes.guess_type(path)[0])

    @contextmanager
    def window(self):
        """A new window, which must have no script error, CSP violation, dialog or request to another origin."""
        faults, self.statements = [], []

        def note_request(sent):
            if not sent.url.removeprefix("blob:").startswith(self.origin + "/"):
                faults.append(sent.url)
            if sent.method == "POST":
                self.statements.append(sent.post_data_json["query"])

        with closing(self.context.new_page()) as self.page:
            self.page.on("request", note_request)
            self.page.on("pageerror", lambda error: faults.append(error.stack))
            self.page.on("dialog", lambda dialog: (faults.append(dialog.message), dialog.dismiss()))
            self.page.on("console", lambda line: "Content Security Policy" in line.text and faults.append(line.text))
            try:
                yield
            finally:
                self.page.unroute_all(behavior="ignoreErrors")
                assert not faults, faults

    def open(self, fragment, role="admin", host=None, scheme="http"):
        self.origin = f"{scheme}://{host or self.cluster.address()}:{PORT}"
        self.page.goto(f"{self.origin}/console/#{fragment}")
        if role:
            self.log_in(role)
            expect(self.page.get_by_title("Role")).to_have_text(role)

    def log_in(self, role, password=PASSWORD):
        self.page.fill("[name=username]", role)
        self.page.fill("[name=password]", password)
        self.page.keyboard.press("Enter")

    def follow(self, link):
        self.page.get_by_role("link", name=link, exact=True).click()

    def press(self, button):
        self.page.get_by_role("button", name=button, exact=True).click()

    def card(self, title):
        return self.page.get_by_role("region", name=title)

    def tile(self, label):
        return self.page.locator(f".tile[data-key='{label}'] strong")

    def run(self, statement):
        self.page.fill("textarea", statement)
        self.page.keyboard.press("Control+Enter")
        expect(self.page.locator(".primary[aria-disabled]")).to_have_count(0)
        return self.card("Result")

    def mock_view(self, name, rows, warnings=()):
        """Responds for a table of system_views in pages of 400 rows. `rows` is a list of dicts, and may change."""
        def respond(route):
            statement = route.request.post_data_json
            if not statement["query"].endswith(f"system_views.{name}"):
                return route.fallback()
            first = int(statement["paging_state"] or 0)
            return route.fulfill(json={
                "warnings": warnings, "columns": [{"name": column} for row in rows[:1] for column in row],
                "rows": [list(row.values()) for row in rows[first:first + 400]],
                "paging_state": str(first + 400) if first + 400 < len(rows) else ""})
        self.page.route("**/console/query", respond)

    def check_layout(self, name):
        """Checks that the page fits a narrow and a wide window, and saves the screenshots."""
        for width in (400, 1280):
            self.page.set_viewport_size({"width": width, "height": 720})
            assert self.page.evaluate("document.documentElement.scrollWidth") <= width, f"{name} exceeds {width} px"
            for theme in ("dark", "light") if self.options.screenshots else ():
                self.page.emulate_media(color_scheme=theme)
                expect(self.page.locator("header")).not_to_contain_text(f"{theme.title()} theme")
                self.page.screenshot(path=self.options.screenshots / f"{name}-{theme}-{width}.png", full_page=True)
