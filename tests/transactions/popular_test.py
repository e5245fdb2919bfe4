"""Many clients of Cassandra's stock driver write one row through all nodes, as an ordinary role."""
import collections
import contextlib
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from cassandra import ConsistencyLevel, OperationTimedOut, Unauthorized, WriteFailure, WriteTimeout
from cassandra.cluster import NoHostAvailable
from cassandra.policies import ConstantSpeculativeExecutionPolicy, FallthroughRetryPolicy, RetryPolicy, RoundRobinPolicy
from cassandra.query import UNSET_VALUE, BatchStatement, SimpleStatement, tuple_factory
from harness import PASSWORD, PASSWORDS, Cluster, eventually

CLIENTS, UNITS, PRICE, BALANCE = 12, 1_000_000, 7, 10_000_000
FORWARDS, GROUPED = "tholos_cql_forwards_total", "tholos_transactions_grouped_total"
CHECKOUT = """BEGIN TRANSACTION
  LET item = (SELECT units, price FROM stock WHERE item = 'cup');
  LET account = (SELECT balance FROM accounts WHERE buyer = :buyer);
  SELECT item.units;
  IF item.units > 0 AND account.balance >= item.price THEN
    UPDATE stock SET units -= 1, takings += item.price WHERE item = 'cup';
    UPDATE accounts SET balance -= item.price WHERE buyer = :buyer;
    UPDATE orders SET runs += [1], units_seen = item.units WHERE buyer = :buyer AND id = :id;
  END IF
COMMIT TRANSACTION"""


class Resend(RetryPolicy):
    """Each node gets a request once at most. A copy on the same connection would count as a new request."""

    write_timeouts = 0

    def on_write_timeout(self, *_, **__):
        self.write_timeouts += 1
        return self.RETRY_NEXT_HOST, None

    def on_request_error(self, *_, **__):
        return self.RETRY_NEXT_HOST, None

    on_read_timeout = on_unavailable = on_request_error


@pytest.fixture(scope="module")
def shared_cluster():
    with Cluster(shards=1, memory="256MiB", **PASSWORDS) as cluster:
        cluster.start(3)
        cluster.create_keyspace("k", 3)
        cluster.cql(f"""
            CREATE TABLE k.stock (item text PRIMARY KEY, units int, price int, takings int) WITH transactional_mode = 'mixed_reads';
            CREATE TABLE k.accounts (buyer int PRIMARY KEY, balance int) WITH transactional_mode = 'mixed_reads';
            CREATE TABLE k.orders (buyer int, id int, runs list<int>, units_seen int, PRIMARY KEY (buyer, id))
                WITH transactional_mode = 'mixed_reads';
            CREATE TABLE k.pages (name text, edit int, version int STATIC, title text STATIC, author int, PRIMARY KEY (name, edit));
            CREATE ROLE app WITH LOGIN = true AND PASSWORD = '{PASSWORD}';
            CREATE ROLE reader WITH LOGIN = true AND PASSWORD = '{PASSWORD}';
            GRANT SELECT ON KEYSPACE k TO app; GRANT MODIFY ON KEYSPACE k TO app; GRANT SELECT ON KEYSPACE k TO reader""")
        yield cluster


@pytest.fixture
def cluster(shared_cluster):
    shared_cluster.start()  # A test may have killed a node.
    return shared_cluster


@contextlib.contextmanager
def connect(cluster, role="app", **profile):
    session = cluster.connect(role=role, profile={
        "load_balancing_policy": RoundRobinPolicy(), "retry_policy": FallthroughRetryPolicy(), "row_factory": tuple_factory,
        "consistency_level": ConsistencyLevel.QUORUM, **profile})
    with session.cluster:
        session.set_keyspace("k")
        yield session


def total(cluster, metric):
    return sum(node.metric(metric) for node in cluster.running())


def serial(session, query):
    return list(session.execute(SimpleStatement(query, consistency_level=ConsistencyLevel.SERIAL)))


@contextlib.contextmanager
def clients(request):
    """Each client calls `request` with its number, again and again. Yields a function that waits until a condition holds."""
    def repeat(client):
        while not over.is_set():
            request(client)

    over = threading.Event()
    with ThreadPoolExecutor(CLIENTS) as pool:
        futures = [pool.submit(repeat, client) for client in range(CLIENTS)]
        try:
            yield lambda condition: eventually(lambda: any(future.done() for future in futures) or condition())
        finally:
            over.set()
    for future in futures:
        future.result()


def contend(cluster, request, enough):
    """Runs the clients until `enough` holds, and the nodes have passed on many of their statements."""
    before = total(cluster, FORWARDS)
    with clients(request) as until:
        until(lambda: enough() and total(cluster, FORWARDS) >= before + 50)


@pytest.mark.parametrize("kind", ["text", "prepared", "batch"])
def test_each_version_has_one_author_and_losers_see_a_later_one(cluster, kind):
    versions, wins, losses = [0] * CLIENTS, [], []
    text = f"UPDATE pages SET version = ?, title = ? WHERE name = '{kind}' IF version = ?"
    with connect(cluster) as session:
        session.execute(f"INSERT INTO pages (name, version, title) VALUES ('{kind}', 0, 'kept') IF NOT EXISTS")
        update = session.prepare(text)

        def edit(client):
            version = versions[client]
            statement = update.bind([version + 1, UNSET_VALUE, version])
            if kind == "text":
                statement = text.replace("?", "{}").format(version + 1, "'kept'", version)
            elif kind == "batch":
                statement = BatchStatement().add(statement)
                statement.add("INSERT INTO pages (name, edit, author) VALUES ('batch', %s, %s)", [version, client])
            result = session.execute(statement)
            row = dict(zip(result.column_names, result.one(), strict=True))
            if row["[applied]"]:
                wins.append((version, client))
                versions[client] += 1
            else:
                losses.append((version, row["version"]))
                versions[client] = row["version"]

        contend(cluster, edit, lambda: len(wins) >= 10 and losses)
        assert sorted(version for version, _ in wins) == list(range(len(wins)))
        assert all(expected < seen <= len(wins) for expected, seen in losses), losses
        assert serial(session, f"SELECT version, title FROM pages WHERE name = '{kind}' LIMIT 1") == [(len(wins), "kept")]
        if kind == "batch":
            assert serial(session, "SELECT edit, author FROM pages WHERE name = 'batch'") == sorted(wins)


def test_losers_get_the_winners_row_and_a_reader_is_refused(cluster):
    tickets, results = itertools.count(), []
    text = "INSERT INTO pages (name, edit, author) VALUES ('claims', ?, ?) IF NOT EXISTS"
    with connect(cluster) as session, connect(cluster, "reader") as reader:
        insert = session.prepare(text)

        def claim(client):
            ticket = next(tickets)
            edit = ticket // 4
            if client == 0:
                with pytest.raises(Unauthorized, match="MODIFY"):
                    reader.execute(text.replace("?", "%s"), [-1, ticket])
            results.append((edit, ticket, session.execute(insert, [edit, ticket]).one()))

        contend(cluster, claim, lambda: len(results) >= 60)
        authors = dict(serial(session, "SELECT edit, author FROM pages WHERE name = 'claims'"))
    assert set(authors) == {edit for edit, _, _ in results}
    for edit, ticket, row in results:
        assert row == ((True,) if authors[edit] == ticket else (False, "claims", edit, None, None, authors[edit]))


def read_books(session):
    """Returns None if a checkout that had timed out was applied between the reads."""
    stock = "SELECT units, takings FROM stock WHERE item = 'cup'"
    before = serial(session, stock)
    balances = [serial(session, f"SELECT balance FROM accounts WHERE buyer = {buyer}")[0][0] for buyer in range(CLIENTS)]
    orders = {(buyer, order): (runs, units_seen) for buyer in range(CLIENTS)
              for order, runs, units_seen in serial(session, f"SELECT id, runs, units_seen FROM orders WHERE buyer = {buyer}")}
    return (*before[0], balances, orders) if serial(session, stock) == before else None


def test_resent_checkouts_run_once_while_the_items_first_replica_is_killed(cluster):
    ids, acknowledged, resend = itertools.count(), {}, Resend()
    with connect(cluster, retry_policy=resend, speculative_execution_policy=ConstantSpeculativeExecutionPolicy(0.001, 1)) as session:
        session.execute(f"INSERT INTO stock (item, units, price, takings) VALUES ('cup', {UNITS}, {PRICE}, 0)")
        for buyer in range(CLIENTS):
            session.execute(f"INSERT INTO accounts (buyer, balance) VALUES ({buyer}, {BALANCE})")
        checkout = session.prepare(CHECKOUT)
        first = cluster.nodes[cluster.addresses.index(session.cluster.metadata.get_replicas("k", b"cup")[0].address)]

        def buy(buyer):
            order = next(ids)
            statement = checkout.bind({"buyer": buyer, "id": order})
            # A recognised copy gets a timeout, which can overtake the result. So only every other checkout speculates.
            statement.is_idempotent = order % 2 == 0
            with contextlib.suppress(NoHostAvailable, OperationTimedOut, WriteFailure, WriteTimeout):
                applied, units_seen = session.execute(statement).one()
                assert applied
                acknowledged[buyer, order] = units_seen

        def sell_in_groups():
            sold, timeouts, forwards, grouped = len(acknowledged), resend.write_timeouts, total(cluster, FORWARDS), total(cluster, GROUPED)
            until(lambda: len(acknowledged) >= sold + 100)
            until(lambda: resend.write_timeouts > timeouts)
            until(lambda: total(cluster, FORWARDS) > forwards)
            until(lambda: total(cluster, GROUPED) > grouped)

        with clients(buy) as until:
            sell_in_groups()
            first.kill()
            sell_in_groups()
        units, takings, balances, orders = eventually(lambda: read_books(session), despite=NoHostAvailable)

    print(f"{next(ids)} checkouts, {len(orders)} applied, {len(acknowledged)} acknowledged, {resend.write_timeouts} write timeouts")
    assert not {order: runs for order, (runs, _) in orders.items() if runs != [1]}, "checkouts ran twice"
    assert acknowledged.items() <= {order: units_seen for order, (_, units_seen) in orders.items()}.items()
    assert UNITS - units == len(orders)
    assert sorted(units_seen for _, units_seen in orders.values()) == list(range(units + 1, UNITS + 1))
    bought = collections.Counter(buyer for buyer, _ in orders)
    assert balances == [BALANCE - PRICE * bought[buyer] for buyer in range(CLIENTS)]
    assert takings + sum(balances) == CLIENTS * BALANCE
