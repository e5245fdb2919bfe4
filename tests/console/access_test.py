"""Roles, the audit log, Host and Origin, TLS, and the settings."""
import http.client
import http.server
import ssl
import threading
from contextlib import closing, suppress

import pytest
from console.fixture import PASSWORD, PORT, request, responds, separate_node
from harness import Cluster, eventually, tool
from playwright.sync_api import expect

READ = "SELECT cluster_name FROM system.local"


def test_a_login_is_needed_and_not_stored(console, page):
    assert request(console.cluster.nodes[0].address, "/console/query", READ, Authorization=None).status == 401
    console.open("nodes", role=None)
    console.log_in("admin", "wrong")
    expect(page.get_by_role("alert")).to_contain_text("password")
    console.check_layout("login")
    console.log_in("admin")
    expect(page.locator("h1")).to_have_text("Nodes")
    assert page.evaluate("Object.keys({...localStorage, ...sessionStorage})") in ([], ["theme"])
    assert not console.context.cookies()
    console.press("Log out")
    expect(page.locator("h1")).to_have_text("Log in")


def test_the_next_password_after_a_wrong_one_stays_hidden(console, page):
    console.open("nodes", role=None)
    expect(page.get_by_label("Role")).to_be_focused()
    console.log_in("admin", "wrong")
    expect(page.get_by_role("alert")).to_contain_text("password")
    assert page.evaluate("document.activeElement.type") == "password"
    page.keyboard.type(PASSWORD)
    page.keyboard.press("Enter")
    expect(page.locator("h1")).to_have_text("Nodes")


def test_a_logout_needs_no_response(console, page):
    console.open("query")
    console.run("SELECT item FROM shop.orders")
    aborted = console.hold("shop.orders")
    console.press("Next")
    console.wait_until(lambda: console.statements.count("SELECT item FROM shop.orders") == 2)
    console.cluster.nodes[0].pause()
    try:
        page.get_by_role("button", name="Log out").click(no_wait_after=True)
        expect(page.locator("h1")).to_have_text("Log in")
        assert "Item" not in page.content() and "admin" not in page.content()
    finally:
        console.cluster.nodes[0].resume()
    console.wait_until(lambda: aborted)
    assert "ABORTED" in aborted[0].failure
    console.log_in("admin")
    expect(page.locator("textarea")).to_have_value("")
    console.cluster.wait_up()


@pytest.mark.parametrize("next_role", ["changer", "clerk"])
def test_a_new_password_keeps_the_editor_for_its_role(console, page, next_role):
    console.cluster.cql(f"DROP ROLE IF EXISTS changer; CREATE ROLE changer WITH PASSWORD = '{PASSWORD}' AND LOGIN = true")
    console.open("query", role="changer")
    change = "ALTER ROLE changer WITH PASSWORD = 'another-password'"
    page.fill("textarea", change)
    with page.expect_response(lambda response: change in (response.request.post_data or "")):
        page.keyboard.press("Control+Enter")
    page.evaluate("location.hash = 'nodes'")
    expect(page.get_by_role("alert")).to_contain_text("no longer accepts this login")
    expect(page.get_by_label("Role")).to_have_value("changer")
    expect(page.get_by_label("Password")).to_be_focused()
    console.log_in(next_role, "another-password" if next_role == "changer" else PASSWORD)
    console.follow("Query")
    expect(page.locator("textarea")).to_have_value(change if next_role == "changer" else "")


def test_the_root_page_links_to_the_console(console, page):
    console.open("", role=None)
    page.goto(console.origin)
    console.follow("/console/")
    expect(page.locator("h1")).to_have_text("Log in")


def test_a_role_sees_only_what_it_may_and_is_audited(console, page):
    console.open("overview", role="clerk")
    expect(console.card("Findings")).to_contain_text("This role may not see")
    expect(console.tile("Nodes up")).to_have_text("3 of 3")
    expect(console.tile("Health")).to_have_text("Unknown")
    console.check_layout("overview-clerk")
    console.follow("Tables")
    expect(page.locator("td a")).to_have_text(["shop.orders"])
    console.follow("Query")
    expect(console.run("SELECT * FROM shop.salaries")).to_contain_text("no SELECT permission")
    expect(console.run("TRUNCATE shop.orders").locator(".banner")).to_contain_text("no MODIFY permission")
    expect(console.run("SELECT item FROM shop.orders LIMIT 1")).to_contain_text("Item 0")
    console.follow("Statements")
    expect(page.locator("table")).to_contain_text("shop.orders")
    assert "salaries" not in page.content()
    log = console.cluster.nodes[0].data / "audit.log"
    for event, what in (("login", ""), ("refused", "salaries"), ("statement", "SELECT item")):
        start = f'"event":"{event}","role":"clerk","client":"127.'
        eventually(lambda start=start, what=what: any(
            start in line and what in line for line in log.read_text().splitlines()), seconds=30)
    assert PASSWORD not in log.read_text()


def test_foreign_origins_and_hosts_are_refused(console):
    host = console.cluster.nodes[0].address
    write = "INSERT INTO shop.salaries (name) VALUES ('foreign')"
    for origin in ("http://other.invalid", "null", f"http://{host}:8080", f"http://{host}:{PORT}.other.invalid"):
        assert request(host, "/console/query", write, Origin=origin).status == 403, origin
    for name in (f"other.invalid:{PORT}", f"{host}.other.invalid"):
        assert request(host, "/console/query", write, Host=name, Origin=f"http://{name}").status == 403, name
        assert request(host, "/console/", Host=name).status == 403, name
    assert request(host, "/console/query", write, **{"Content-Type": "text/plain"}).status == 400
    assert console.cluster.rows("SELECT * FROM shop.salaries WHERE name = 'foreign'") == []
    assert responds(host, "/console/query", write, Origin=f"http://{host}:{PORT}")
    policy = request(host, "/console/").getheader("Content-Security-Policy")
    assert "default-src 'none'" in policy and "frame-ancestors 'none'" in policy and "unsafe" not in policy, policy
    for path in ("/metrics", "/healthz", "/readyz"):
        assert responds(host, path, Host="other.invalid", Authorization=None), path


@pytest.mark.long
def test_another_page_cannot_use_an_open_node(console, page):
    create = "CREATE KEYSPACE foreign_page WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"
    with separate_node() as host, console.context.new_page() as foreign:
        # This page has another origin, and no policy of its own that would stop the request.
        foreign.goto(f"http://{console.cluster.nodes[0].address}:{PORT}/healthz")
        outcomes = foreign.evaluate("""([url, query]) => Promise.allSettled(["cors", "no-cors"].map(mode => fetch(url,
            {method: "POST", mode, headers: {"Content-Type": "application/json"}, body: JSON.stringify({query})})))""",
                                    [f"http://{host}:{PORT}/console/query", create])
        assert [outcome["status"] for outcome in outcomes] == ["rejected"] * 2, outcomes
        console.open("query", role=None, host=host)
        expect(console.run(create)).to_contain_text("Done")


def test_tls_covers_the_console_and_metrics_stay_plain(console, page):
    with Cluster(shards=1, console_hosts="db.invalid", open_network=True) as other:
        directory, node = other.directory / "certificates", other.add()
        host = node.address
        tool("certificates", "authority", directory, "--name", "test")
        tool("certificates", "node", directory, host)
        tls = ssl.create_default_context(cafile=directory / "ca.crt")
        node.configure(certificates=directory / "nodes" / host)
        other.start()
        eventually(lambda: responds(host, "/console/query", READ, tls))
        assert responds(host, "/console/query", READ, tls, Host="db.invalid")
        assert request(host, "/console/query", READ, tls, Host="other.invalid").status == 403
        assert request(host, "/console/query", READ).status == 403
        assert request(host, "/console/").getheader("Location") == f"https://{host}:{PORT}/console/"
        assert "# TYPE" in request(host, "/metrics").text
        console.open("tables", role=None, host=host, scheme="https")
        expect(console.card("All tables")).to_contain_text("There are no tables")
        console.check_layout("tables-empty")


def test_the_console_works_under_the_path_of_a_proxy(console, page, network):
    class Proxy(http.server.BaseHTTPRequestHandler):
        """It passes all headers on, including Host."""

        def do_GET(self):
            if not self.path.startswith("/tholos/"):
                return self.send_error(404)
            node = http.client.HTTPConnection(console.cluster.nodes[0].address, PORT, timeout=60)
            with closing(node), suppress(ConnectionError):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                node.request(self.command, self.path.removeprefix("/tholos"), body or None, dict(self.headers))
                response = node.getresponse()
                self.send_response(response.status)
                for header in response.getheaders():
                    self.send_header(*header)
                self.end_headers()
                self.wfile.write(response.read())
            return None

        do_POST = do_GET

    with http.server.ThreadingHTTPServer((network.new_address(), 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        try:
            console.origin = "http://{}:{}".format(*proxy.server_address)
            page.goto(f"{console.origin}/tholos/console/#query")
            console.log_in("admin")
            expect(console.run("SELECT item FROM shop.orders LIMIT 1")).to_contain_text("Item 0")
        finally:
            proxy.shutdown()


def test_the_console_can_be_turned_off():
    with separate_node(console=False) as host:
        assert request(host, "/console/").status == 404
        assert request(host, "/console/query", READ).status in (404, 405)
        assert responds(host, "/metrics")
