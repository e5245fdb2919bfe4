"""The cluster and the browser window of the console's tests."""
import base64
import http.client
import json
import mimetypes
import os
from contextlib import closing, contextmanager

from harness import NO_LOGIN, ROOT, Cluster, eventually
from harness.browser import MARKUP, SCREENSHOTS
from playwright.sync_api import expect

SOURCES = ROOT / "console"
PORT = 9180
TIMEOUT_MS = 60_000
PASSWORD = "pässword:of-the-tests"
ORDERS = 250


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

    def __init__(self, **settings):
        super().__init__(**{"shards": 1, "authenticator": "password", "authorizer": "roles", "superuser": "admin", "slow_request": "1ms",
                            "superuser_password": PASSWORD, "audit_log": "audit.log", "audit_statements": "shop:clerk", **settings})

    def add(self, **settings):
        number = len(self.nodes) + 1
        return super().add(rack=f"r{3 if number == 4 else (number - 1) % 3 + 1}", **settings)

    def tool(self, *words, on=None, **options):
        """It uses the socket, so that the pages and the audit log show only what the browser does as admin."""
        return super().tool(*words, on=on or self.nodes[0].socket, env=NO_LOGIN, **options)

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
        eventually(lambda: responds(self.nodes[0].address, "/console/query", "SELECT * FROM system.local"))

    def rows(self, statement):
        response = request(self.nodes[0].address, "/console/query", statement)
        assert response.status == 200, response.text
        return json.loads(response.text).get("rows")


@contextmanager
def separate_node(**settings):
    """A cluster of one node with other settings. Yields its address."""
    with Cluster(shards=1, **settings) as other:
        yield other.start(1)[0].address


def fill_for_long_reads(cluster):
    cluster.create_table(columns="k int, c int, v varint, PRIMARY KEY (k, c)")
    cluster.cql("".join(f"UPDATE k.t SET v = {'7' * 600} WHERE k IN {tuple(range(first, first + 20))} AND c IN {tuple(range(100))};"
                        for first in range(0, 1000, 20)), warnings=True)


def long_read(name):
    """It takes over a minute."""
    return f"SELECT count(CAST({' * '.join('v' * 8)} AS text)) AS {name} FROM k.t USING TIMEOUT 30m"


def strokes(page, color, chart="load_bytes"):
    """The horizontally separate shapes of a chart in the color of a class, each as its first and its last pixel column."""
    return page.evaluate("""([color, chart]) => {
        const canvas = document.querySelector(`#chart-${chart} canvas`);
        const swatch = document.querySelector(`.swatch.${color}`);
        if (!canvas || !swatch) return [];
        const wanted = getComputedStyle(swatch).backgroundColor.match(/\\d+/g);
        const {data, width} = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
        const columns = new Set();
        for (let i = 0; i < data.length; i += 4)
            if (data[i + 3] > 200 && wanted.every((value, c) => Math.abs(data[i + c] - value) < 20)) columns.add(i / 4 % width);
        const sorted = [...columns].sort((a, b) => a - b);
        const ends = sorted.filter(x => !columns.has(x + 1));
        return sorted.filter(x => !columns.has(x - 1)).map((x, i) => [x, ends[i]]);
    }""", [color, chart])


def wait_for_strokes(page, color, count, chart="load_bytes"):
    return eventually(lambda: strokes(page, color, chart), lambda found: len(found) == count, seconds=30)


def choose_range(page, name):
    page.get_by_label("Last", exact=True).select_option(name)


class Console:
    def __init__(self, cluster, browser):
        self.cluster = cluster
        self.context = browser.new_context(ignore_https_errors=True)
        self.context.set_default_timeout(TIMEOUT_MS)
        expect.set_options(timeout=TIMEOUT_MS)
        if os.environ.get("THOLOS_CONSOLE_SOURCES"):  # The browser then gets the files of console/, not those in tholosd.
            self.headers = dict(request(cluster.nodes[0].address, "/console/").getheaders())
            del self.headers["Content-Length"], self.headers["Content-Type"]
            self.context.route(lambda url: "/console/" in url and self.source_of(url).is_file(), self.serve_source)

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
        self.origin = f"{scheme}://{host or self.cluster.nodes[0].address}:{PORT}"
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

    def hold(self, text):
        """Leaves the statements that contain `text` without a response. Returns a growing list of those that the page has aborted."""
        aborted = []
        self.page.route("**/console/query", lambda route: None if text in route.request.post_data else route.fallback())
        self.page.on("requestfailed", lambda sent: text in (sent.post_data or "") and aborted.append(sent))
        return aborted

    def wait_until(self, condition):
        """Playwright delivers events only during its own calls."""
        eventually(lambda: self.page.evaluate("true") and condition())

    def check_layout(self, name):
        """Checks that the page fits a narrow and a wide window, and saves the screenshots."""
        for width in (400, 1280):
            self.page.set_viewport_size({"width": width, "height": 720})
            assert self.page.evaluate("document.documentElement.scrollWidth") <= width, f"{name} exceeds {width} px"
            for theme in ("dark", "light") if SCREENSHOTS else ():
                self.page.emulate_media(color_scheme=theme)
                expect(self.page.locator("header")).not_to_contain_text(f"{theme.title()} theme")
                self.page.screenshot(path=SCREENSHOTS / f"{name}-{theme}-{width}.png", full_page=True)
