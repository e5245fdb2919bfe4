"""Two Chromium windows use examples/chat while the node of a watch is killed."""
import time
import uuid

import pytest
from harness import Cluster, eventually
from harness.browser import MARKUP, SCREENSHOTS, Backend, chromium, shows

pytestmark = pytest.mark.story

COUNT_REMOVALS = """() => {
    window.removals = 0;
    new MutationObserver(records => records.forEach(record => window.removals += record.removedNodes.length))
        .observe(document.getElementById("messages"), {childList: true});
}"""


class Chat:
    """Two windows, and the messages that both must show."""

    def __init__(self, backend, browser):
        self.backend, self.cluster = backend, backend.cluster
        self.expected, self.script_errors = [], []
        self.ada = browser.new_page(viewport={"width": 900, "height": 640}, color_scheme="light")
        self.bob = browser.new_page(viewport={"width": 360, "height": 640}, color_scheme="dark")
        self.windows = (self.ada, self.bob)
        for window in self.windows:
            window.set_default_timeout(60_000)
            window.on("pageerror", lambda error: self.script_errors.append(error))
            window.goto(backend.url)

    def say(self, window, body):
        submit(window, "#body", body)
        window.locator("#post button:enabled").wait_for()
        assert window.input_value("#body") == "", window.text_content("#error")
        self.expected.append(body)

    def insert(self, sent, body, ttl=0):
        self.cluster.cql("CONSISTENCY QUORUM; INSERT INTO chat.messages (room, sent, author, body) "
                         f"VALUES ('lobby', {sent}, 'CQL', '{body}') USING TTL {ttl}")

    def check_messages(self):
        for window in self.windows:
            shows(window, "#messages p", self.expected)
        assert not self.script_errors, self.script_errors

    def screenshot(self, name):
        if SCREENSHOTS:
            self.ada.screenshot(path=SCREENSHOTS / f"{name}-light.png")
            self.bob.screenshot(path=SCREENSHOTS / f"{name}-dark-narrow.png")


def submit(window, field, text):
    window.fill(field, text)
    window.press(field, "Enter")


def open_watches(node):
    return node.metric("tholos_watch_streams")


@pytest.fixture(scope="module")
def chat():
    with Cluster(shards=1) as cluster, chromium() as browser:
        cluster.start(3)
        yield Chat(Backend(cluster, "chat", 8080), browser)


def test_a_taken_name_is_refused(chat):
    submit(chat.ada, "#name", "Ada")
    shows(chat.ada, "#me", ["Ada"])
    submit(chat.bob, "#name", "ada")
    shows(chat.bob, "#error", ["The name “ada” is taken. Choose another."])
    chat.screenshot("name-taken")
    submit(chat.bob, "#name", "<b>Bob</b>")
    shows(chat.bob, "#me", ["<b>Bob</b>"])


def test_messages_are_sorted_by_key_and_follow_deletions(chat):
    for sent in (30, 4, 200, 1):
        chat.insert(sent, sent)
    chat.expected = ["1", "4", "30", "200"]
    chat.check_messages()
    for condition, left in (("AND sent = 4 AND author = 'CQL'", ["1", "30", "200"]), ("AND sent > 9", ["1"]), ("", [])):
        chat.cluster.cql(f"CONSISTENCY QUORUM; DELETE FROM chat.messages WHERE room = 'lobby' {condition}")
        chat.expected = left
        chat.check_messages()


def test_truncate_clears_the_page(chat):
    chat.say(chat.ada, "This will be truncated.")
    chat.check_messages()
    chat.cluster.cql("TRUNCATE chat.messages")
    chat.expected = []
    chat.check_messages()


def test_a_gap_in_the_change_logs_leads_to_a_snapshot(chat):
    chat.insert(1, "before the gap")
    chat.expected = ["before the gap"]
    chat.check_messages()
    chat.backend.kill()
    chat.cluster.cql("CONSISTENCY QUORUM; ALTER TABLE chat.messages WITH cdc = false; "
                     "DELETE FROM chat.messages WHERE room = 'lobby'; ALTER TABLE chat.messages WITH cdc = true")
    chat.backend.start()
    chat.expected = []
    chat.check_messages()


def test_an_expired_message_disappears(chat):
    # The message first has no TTL, so that a slow machine cannot miss it.
    for ttl, chat.expected in ((0, ["brief"]), (2, [])):
        chat.insert(1, "brief", ttl)
        chat.check_messages()


def test_markup_stays_text(chat):
    chat.say(chat.ada, "Καλημέρα! Does markup work here?")
    chat.say(chat.bob, MARKUP)
    chat.check_messages()
    for window in chat.windows:
        shows(window, "#messages bdi", ["Ada", "<b>Bob</b>"])
        assert window.locator("img, b").count() == 0


def test_a_post_whose_response_is_lost_appears_once(chat):
    def lose_response(route):
        lost.append(chat.backend.request("/messages", route.request.post_data_json).status)
        route.abort()

    lost = []
    chat.ada.route("**/messages", lose_response, times=1)
    chat.say(chat.ada, "My browser sent this twice.")
    chat.say(chat.bob, "I see it once.")
    assert lost == [204], lost
    chat.check_messages()


def test_bad_requests_are_refused(chat):
    request = chat.backend.request
    form = {"name": "Eve", "secret": uuid.uuid4(), "sent": time.time_ns() // 1000, "body": "refused"}
    assert [request("/join", form).status for _ in range(2)] == [200, 200]
    for name, value, status in (("name", "Ada", 403), ("name", "x" * 33, 400), ("body", " ", 400),
                                ("body", "x" * 1001, 400), ("body", "x" * 20_000, 413), ("secret", "", 400),
                                ("sent", "9" * 16, 400), ("sent", "1" * 16, 400)):
        assert request("/messages", {**form, name: value}).status == status, (name, value)
    assert request("/messages", form, Origin="http://other.invalid").status == 403
    assert request("/", Host="other.invalid", Origin="http://other.invalid").status == 403
    assert "default-src 'none'" in request("/").getheader("Content-Security-Policy")
    assert "event: restart\nid:\n" in request("/events", **{"Last-Event-ID": "bm9uc2Vuc2U="}).text


def test_a_new_page_begins_with_a_snapshot(chat):
    for window in chat.windows:
        window.reload()
    chat.check_messages()


def test_no_message_is_missed_or_repeated_when_the_node_is_killed(chat):
    eventually(lambda: sum(map(open_watches, chat.cluster.nodes)) == 2)
    victim = max(chat.cluster.nodes, key=open_watches)
    for window in chat.windows:
        window.evaluate(COUNT_REMOVALS)
    for number in range(1, 13):
        chat.say(chat.windows[number % 2], f"Message {number}")
        if number == 4:
            victim.kill()
    chat.check_messages()
    for window in chat.windows:
        assert window.evaluate("removals") == 0, "the watch began with a snapshot instead of resuming from its cursor"


def test_the_windows_resume_after_a_restart_of_the_backend(chat):
    chat.backend.kill()
    # One window cannot reconnect at first, so the message is certain to be written while it has no watch.
    chat.bob.route("**/events", lambda route: route.abort())
    chat.backend.start()
    chat.say(chat.bob, "Still here, with one node down and a new backend.")
    shows(chat.bob, "#status", ["Reconnecting…"])
    chat.bob.unroute("**/events")
    chat.check_messages()
    assert [window.evaluate("removals") for window in chat.windows] == [0, 0]
    chat.screenshot("resumed")
