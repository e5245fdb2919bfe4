"""The Query page: results, CSV files and traces."""
import csv
import io

import pytest
from console.fixture import ORDERS
from harness.browser import MARKUP
from playwright.sync_api import expect


def download(console):
    with console.page.expect_download() as started:
        console.press("Download CSV")
    text = started.value.path().read_bytes().decode()
    assert text.startswith("\ufeff"), "the byte order mark is missing"
    return list(csv.reader(io.StringIO(text[1:], newline="")))


def test_results_are_paged_and_exact(console, page):
    console.open("query")
    expect(console.run("USE shop")).to_contain_text("The keyspace is now shop")
    expect(page.get_by_label("Keyspace")).to_have_value("shop")
    expect(console.run("SELECT amount FROM salaries WHERE name = 'ada'").locator("td")).to_have_text(str(2**63 - 1))
    expect(console.run("SELECT * FROM salaries WHERE name = 'nobody'")).to_contain_text("No rows")
    expect(console.run("SELEC 1").locator(".banner")).to_contain_text("SELEC")
    cells = console.run("SELECT id FROM orders").locator("td")
    for button, first in (("Next", 100), ("Next", 200), ("Previous", 100)):
        console.press(button)
        expect(cells).to_have_text([str(n) for n in range(ORDERS)[first:first + 100]])
    assert download(console) == [["id"], *([str(n)] for n in range(ORDERS))]


def test_a_full_last_page_has_no_next(console, page):
    console.open("query")
    next_page = page.get_by_role("button", name="Next")
    for count in (100, 101, 200):
        cells = console.run(f"SELECT id FROM shop.orders WHERE customer = 'ada' AND id < {count}").locator("td")
        if count > 100:
            next_page.click()
        expect(cells).to_have_text([str(n) for n in range(count)[100 * (count > 100):]])
        expect(next_page).to_have_attribute("aria-disabled", "true")


def test_use_may_precede_a_statement(console):
    console.open("query")
    read = "SELECT item FROM orders LIMIT 1"
    expect(console.run(f"USE nowhere; {read}").get_by_role("alert")).to_contain_text("nowhere")
    assert not any(read in statement for statement in console.statements)
    expect(console.run(f"USE shop;\n{read};").locator("td")).to_have_text("Item 0")
    expect(console.run("USE shop;\n")).to_contain_text("The keyspace is now shop")


def test_a_link_replaces_the_text_that_runs(console, page):
    console.open("query")
    for _ in range(2):
        page.fill("textarea", "SELECT item FROM shop.orders")
        page.evaluate("location.hash = 'query?keyspace=shop&table=salaries'")
        expect(page.locator("textarea")).to_have_value('SELECT * FROM "shop"."salaries"')
    console.press("Run")
    expect(page.locator("th")).to_contain_text(["name", "amount"])


def test_a_csv_file_is_read_afresh(console):
    write = "INSERT INTO shop.salaries (name, amount) VALUES ('fresh', {})"
    console.cluster.rows(write.format(1))
    console.open("query")
    expect(console.run("SELECT amount FROM shop.salaries WHERE name = 'fresh'").locator("td")).to_have_text("1")
    console.cluster.rows(write.format(2))
    assert download(console) == [["amount"], ["2"]]


def test_a_csv_file_leaves_negative_values_alone(console):
    console.open("query")
    console.run("SELECT (double) -Infinity AS a, (duration) -1h AS b, (text) '-1h' AS c FROM system.local")
    assert download(console)[1] == ["-Infinity", "-1h", "'-1h"]


def test_a_mocked_short_page_is_no_warning_for_a_whole_file(console, page):
    def respond(route):
        if "shop.orders" not in route.request.post_data:
            return route.fallback()
        is_first = not route.request.post_data_json.get("paging_state")
        return route.fulfill(json={"warnings": ["The page is short: it is large"] * is_first, "columns": [{"name": "id", "type": "int"}],
                                   "rows": [["1"]], "paging_state": "x" * is_first})

    console.open("query")
    page.route("**/console/query", respond)
    result = console.run("SELECT id FROM shop.orders")
    assert download(console) == [["id"], ["1"], ["1"]]
    expect(result.locator(".banner.good")).to_have_text("Downloaded 2 rows.")


def test_a_large_batch_with_random_keys_runs_once(console, page):
    console.cluster.rows("CREATE TABLE shop.tickets (id uuid PRIMARY KEY, made timeuuid)")
    batch = "BEGIN UNLOGGED BATCH " + 70 * "INSERT INTO shop.tickets (id, made) VALUES (uuid(), now()); " + "APPLY BATCH"

    def send_twice(route):
        if batch in route.request.post_data:
            assert route.fetch().ok
        route.fallback()

    console.open("query")
    page.route("**/console/query", send_twice)
    expect(console.run(batch)).to_contain_text("Done")
    assert console.cluster.rows("SELECT count(*) FROM shop.tickets") == [[70]]
    console.cluster.rows("DROP TABLE shop.tickets")


def test_a_write_runs_without_an_id_that_is_refused(console):
    """With an id, this many counters exceed the limit of a transaction."""
    console.cluster.rows("CREATE TABLE shop.visits (page int PRIMARY KEY, n counter)")
    console.open("query")
    expect(console.run(f"UPDATE shop.visits SET n = n + 1 WHERE page IN {tuple(range(70))}")).to_contain_text("Done")
    assert console.cluster.rows("SELECT sum(n) FROM shop.visits") == [[70]]
    console.cluster.rows("DROP TABLE shop.visits")


def test_a_read_can_be_stopped_and_a_write_cannot(console, page):
    console.open("query")
    aborted, stop = console.hold("shop.orders"), page.get_by_role("button", name="Stop")
    page.fill("textarea", "SELECT * FROM shop.orders")
    console.press("Run")
    console.wait_until(lambda: "SELECT * FROM shop.orders" in console.statements)
    stop.click()
    expect(console.card("Result").locator(".banner")).to_have_text("The statement was cancelled.")
    console.wait_until(lambda: aborted)
    page.fill("textarea", "DELETE FROM shop.orders WHERE customer = 'nobody'")
    page.keyboard.press("Control+Enter")
    expect(console.card("Result")).to_contain_text("Running")
    expect(stop).to_have_count(0)


def test_a_csv_file_has_no_formulas_and_repeats_no_write(console, page):
    formulas, plain = ["=1+1", "+1", "-1", "@A1", " =1", "\t1"], ['a,"b"\nc', "Καλημέρα"]
    for number, name in enumerate(formulas + plain):
        console.cluster.rows(f"INSERT INTO shop.salaries (name, amount) VALUES ('{name}', {number - 100})")
    console.open("query")
    console.run('SELECT name AS "=name", amount FROM shop.salaries WHERE amount < 0 ALLOW FILTERING')
    header, *rows = download(console)
    assert header == ["'=name", "amount"], header
    assert [name for name, _ in sorted(rows, key=lambda row: int(row[1]))] == ["'" + f for f in formulas] + plain, rows
    write = "INSERT INTO shop.salaries (name, amount) VALUES ('once', 1) IF NOT EXISTS"
    console.run(write)
    assert download(console) == [["[applied]"], ["true"]]
    assert console.statements.count(write) == 1


@pytest.mark.long
def test_a_csv_file_is_never_truncated(console, page):
    console.open("query")
    result = console.run("SELECT id FROM shop.orders")
    downloads = []
    page.on("download", lambda file: downloads.append(file))
    endless = {"warnings": [], "columns": [{"name": "id", "type": "int"}], "rows": [["1"]] * 5000, "paging_state": "x"}
    for respond, error in ((lambda route: route.abort(), "The node at"),
                           (lambda route: route.fulfill(json=endless), "The result exceeds 100,000 rows")):
        page.route("**/console/query", lambda route, sent, respond=respond:
                   respond(route) if "shop.orders" in sent.post_data else route.fallback())
        console.press("Download CSV")
        expect(result).to_contain_text(f"Nothing was downloaded. {error}")
    assert not downloads


def test_a_lost_write_has_an_unknown_outcome(console, page):
    console.open("query")
    page.route("**/console/query", lambda route: route.abort() if "lost" in route.request.post_data else route.fallback())
    write = "/* select */ DELETE FROM shop.salaries WHERE name = 'lost'"
    expect(console.run(write)).to_contain_text("The outcome is unknown")
    console.check_layout("query-failed")
    page.route("**/console/query", lambda route: route.abort())
    expect(console.run(write)).to_contain_text("The statement was not applied")
    expect(console.run("-- a read\nSELECT * FROM shop.orders").locator(".banner")).to_contain_text("did not respond")
    assert console.statements.count(write) == 1


def test_a_trace_has_a_lane_for_each_node(console, page):
    console.open("query")
    page.get_by_label("Consistency").select_option("ALL")
    page.get_by_role("checkbox").check()
    console.run("SELECT * FROM shop.orders WHERE customer = 'ada' LIMIT 3")
    expect(page.locator(".lane")).to_have_count(3)
    expect(page.locator(".lane").first).to_contain_text(f"{console.cluster.nodes[0].address}:9043 coordinator")
    expect(console.card("Trace")).not_to_contain_text(":7000")
    console.check_layout("query")


def test_each_page_has_its_own_trace_and_time(console, page):
    console.open("query")
    page.get_by_role("checkbox").check()
    status = console.run("SELECT id FROM shop.orders").locator("span[role=status]")
    session = console.card("Trace").locator("small", has_text="Session")
    first_status, first_session = status.text_content(), session.text_content()
    console.press("Next")
    expect(session).not_to_have_text(first_session)
    console.press("Previous")
    expect(session).to_have_text(first_session)
    expect(status).to_have_text(first_status)


def test_markup_stays_text_and_a_url_runs_nothing(console, page):
    console.cluster.rows(f"""INSERT INTO shop."Notes" (key, "{MARKUP}") VALUES ('{MARKUP}', '{MARKUP}')""")
    images = page.locator("main img")
    console.open("tables?keyspace=shop&table=Notes")
    expect(console.card("Schema")).to_contain_text(f"comment = '{MARKUP}'")
    assert images.count() == 0
    console.follow("Query this table")
    expect(page.locator("textarea")).to_have_value('SELECT * FROM "shop"."Notes"')
    expect(page.get_by_label("Keyspace")).to_contain_text("shop")
    assert page.input_value("textarea") not in console.statements
    console.press("Run")
    expect(page.locator("td")).to_have_text([MARKUP, MARKUP])
    expect(page.locator("th").last).to_contain_text(MARKUP)
    assert images.count() == 0
    expect(console.run(f'SELECT "{MARKUP}" FROM shop.orders').get_by_role("alert")).to_contain_text(MARKUP)
    assert images.count() == 0
    console.follow("Statements")
    expect(page.locator("table")).to_contain_text(MARKUP)
    assert images.count() == 0
