"""Buyers compete in examples/shop while a node is killed, and Chromium uses its page."""
import functools
import json
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor, as_completed

import pytest
from harness import Cluster, eventually
from harness.browser import MARKUP, SCREENSHOTS, Backend, chromium, shows

pytestmark = pytest.mark.story

BUYERS, UNITS, PRICE, BALANCE = 50, 10, 4500, 10_000
PLACED, SOLD_OUT = (204, ""), (409, "This item is sold out.")


class Shop:
    def __init__(self, backend, browser):
        self.backend, self.cluster = backend, backend.cluster
        self.forms = [{"buyer": f"buyer {n}", "item": "Amphora", "order": uuid.uuid4()} for n in range(BUYERS)]
        self.answers, self.script_errors = [], []
        self.window = browser.new_page(viewport={"width": 960, "height": 760}, color_scheme="light")
        self.window.on("pageerror", lambda error: self.script_errors.append(error))

    def post(self, path, form):
        """Resends the form until its outcome is known, as the page does."""
        response = eventually(lambda: self.backend.request(path, form), lambda response: response.status != 503, seconds=60)
        return response.status, response.text

    def rows(self, selection, columns="*"):
        lines = self.cluster.cql(f"CONSISTENCY QUORUM; SELECT JSON {columns} FROM pottery.{selection}").splitlines()
        return [json.loads(line) for line in lines if line.lstrip().startswith("{")]

    def units(self):
        return self.rows("stock WHERE item = 'Amphora'")[0]["units"]

    def check_books(self):
        assert sorted(self.answers) == [PLACED] * UNITS + [SOLD_OUT] * (BUYERS - UNITS), self.answers
        winners = [form for form, answer in zip(self.forms, self.answers, strict=True) if answer == PLACED]
        orders = sorted((row["buyer"], row["id"], row["paid"]) for row in self.rows("orders"))
        assert orders == sorted((form["buyer"], str(form["order"]), PRICE) for form in winners), orders
        balances = {row["buyer"]: row["balance"] for row in self.rows("accounts")}
        assert balances == {form["buyer"]: BALANCE - PRICE * (form in winners) for form in self.forms}, balances
        assert self.units() == 0

    def click(self, selector):
        self.window.click(f"body:not(.busy) {selector}")

    def buy(self, item):
        self.click(f"[aria-label='Buy {item}']")

    def shows(self, selector, *texts):
        shows(self.window, selector, list(texts), seconds=30)
        assert not self.script_errors, self.script_errors

    def screenshot(self, name):
        if SCREENSHOTS:
            self.window.screenshot(path=SCREENSHOTS / f"{name}.png")


@pytest.fixture(scope="module")
def shop():
    with Cluster(shards=1) as cluster, chromium() as browser:
        cluster.start(3)
        yield Shop(Backend(cluster, "shop", 8081), browser)


def sell_and_kill(shop):
    """Returns whether the orders' timestamps and the waiting buyers put the kill within the sale."""
    def buy(form):
        start.wait()
        return shop.post("/checkout", form)

    start = threading.Barrier(BUYERS)
    with ThreadPoolExecutor(BUYERS) as pool:
        assert all(status == 200 for status, _ in pool.map(functools.partial(shop.post, "/account"), shop.forms))
        checkouts = [pool.submit(buy, form) for form in shop.forms]
        next(as_completed(checkouts))
        shop.cluster.nodes[2].process.kill()
        killed_micros = time.time_ns() // 1000
        waiting = sum(not each.done() for each in checkouts)
        shop.cluster.nodes[2].kill()
        shop.answers = [each.result() for each in checkouts]
    shop.check_books()
    commits = shop.rows("orders", "writetime(paid) AS micros")
    later = sum(row["micros"] > killed_micros for row in commits)
    print(f"at the kill: {waiting} buyers waiting, {later} items still to be sold")
    return waiting > BUYERS // 2 and 0 < later < UNITS


def test_fifty_buyers_get_ten_items_while_a_node_is_killed(shop):
    # A sale takes a fraction of a second, so the kill can miss it. Each sale's books must be right all the same.
    for _ in range(5):
        if sell_and_kill(shop):
            return
        shop.backend.kill()
        shop.cluster.start()
        shop.cluster.cql("DROP KEYSPACE pottery")
        shop.backend.start()
    raise AssertionError("the kill has missed five sales")


def test_resent_checkouts_get_the_same_answers_after_the_node_is_back(shop):
    shop.cluster.start()
    assert [shop.post("/checkout", form) for form in shop.forms] == shop.answers
    shop.check_books()


def test_bad_requests_are_refused(shop):
    request = shop.backend.request
    form = {"buyer": "buyer 0", "item": "Bowl", "order": uuid.uuid4()}
    for name, value, status in (("buyer", "unknown", 409), ("buyer", " ", 400), ("buyer", "x" * 33, 400),
                                ("item", "it's unknown", 409), ("item", "x" * 5000, 413), ("order", "-" * 36, 400)):
        assert shop.post("/checkout", {**form, name: value})[0] == status, (name, value)
    assert request("/checkout", form, Origin="http://other.invalid").status == 403
    assert request("/", Host="other.invalid", Origin="http://other.invalid").status == 403
    assert "default-src 'none'" in request("/").getheader("Content-Security-Policy")
    shop.check_books()


def test_the_id_of_another_buyers_order_confirms_nothing(shop):
    winner, loser = (shop.forms[shop.answers.index(answer)] for answer in (PLACED, SOLD_OUT))
    assert shop.post("/checkout", {**loser, "order": winner["order"]}) == SOLD_OUT


def test_an_order_whose_request_id_is_forgotten_is_not_charged_again(shop):
    form = {"buyer": "buyer 0", "item": "Bowl", "order": uuid.uuid4()}
    shop.cluster.cql(f"INSERT INTO pottery.orders (buyer, id, paid) VALUES ('buyer 0', {form['order']}, 1800)")
    before = shop.rows("accounts")
    assert shop.post("/checkout", form) == PLACED
    assert shop.rows("accounts") == before


def test_a_checkout_whose_response_is_lost_is_charged_once(shop):
    def lose_response(route):
        lost.append(shop.post("/checkout", route.request.post_data_json))
        route.abort()

    lost = []
    shop.window.goto(shop.backend.url)
    shop.window.route("**/checkout", lose_response, times=1)
    shop.buy("Cup")
    shop.shows("#notice", "Order placed: Cup.")
    shop.shows("body:not(.busy) #balance", "€90.50")
    assert lost == [PLACED], lost


def test_a_reloaded_page_resends_its_checkout(shop):
    held = []
    shop.window.route("**/checkout", lambda route: route.continue_() if held else held.append(route))
    shop.buy("Bowl")
    eventually(lambda: shop.window.wait_for_timeout(10) or held)
    assert shop.post("/checkout", held[0].request.post_data_json) == PLACED
    shop.window.reload()
    shop.shows("#notice", "Order placed: Bowl.")
    shop.shows("#orders bdi", "Bowl", "Cup")
    shop.shows("#balance", "€72.50")
    shop.shows("#stock small", "Sold out", "24 in stock", "2 in stock")
    held[0].abort()
    shop.screenshot("orders")


def test_markup_stays_text_and_an_account_cannot_be_overdrawn(shop):
    shop.cluster.cql(f"INSERT INTO pottery.stock (item, price, units) VALUES ('<b>Urn</b>', {BALANCE}, 2)")
    shop.window.set_viewport_size({"width": 360, "height": 760})
    shop.window.emulate_media(color_scheme="dark")
    shop.window.fill("input", MARKUP)
    shop.click("#account button")
    shop.shows("#buyer", MARKUP)
    shop.buy("<b>Urn</b>")
    shop.shows("#orders bdi", "<b>Urn</b>")
    shop.buy("Cup")
    shop.shows("#notice", "Your balance is too low.")
    shop.shows("#balance", "€0.00")
    assert shop.window.locator("img, b").count() == 0
    shop.screenshot("refused-dark-narrow")
