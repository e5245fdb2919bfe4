"""Values of about 2 KB, and requests at a fixed rate."""
import json
import queue
import random
import time
import uuid

VALUE_BYTES = 2048
NAMES = "Ada Bruno Chen Dara Emil Fatima Goran Hana Ivan Jun Kofi Lena Mateo Noor Olga Priya Rui Sven Tomas Yuki".split()
CITIES = "Austin Berlin Cairo Dublin Lagos Lima Lyon Madrid Mumbai Osaka Oslo Perth Porto Seoul Toronto Turin".split()
WORDS = """adapter adjustable aluminium backpack bamboo basket battery black blanket blue bottle bracket brush cable
camera candle canvas ceramic chair charger classic compact copper cotton cover cushion desk digital drill filter folding
frame garden glass gloves green grey hammer handle headphones holder jacket kettle keyboard kitchen knife ladder lamp
large leather light linen magnetic medium mirror monitor notebook oak office organic outdoor pillow portable printer
red replacement round rubber sandals scarf sensor shelf shirt silver slim small speaker sport steel storage table tent
thermal towel travel tripod umbrella vintage wallet waterproof white winter wireless wooden wool yellow""".split()


def incompressible(rng):
    return rng.randbytes(VALUE_BYTES)


def order(rng):
    """An order of a shop as JSON without padding. Its ids, times, amounts and texts are all drawn anew."""
    def new_id():
        return str(uuid.UUID(int=rng.getrandbits(128), version=4))

    def moment():
        return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(rng.randrange(1_700_000_000, 1_760_000_000)))

    def words(least, most):
        return " ".join(rng.choices(WORDS, k=rng.randint(least, most)))

    name = rng.choice(NAMES)
    return json.dumps({
        "order_id": new_id(), "created_at": moment(), "currency": rng.choice(("EUR", "USD", "JPY", "GBP")),
        "customer": {"id": new_id(), "name": name, "email": f"{name.lower()}{rng.randrange(10**4)}@example.org",
                     "phone": f"+{rng.randrange(10**10, 10**11)}", "newsletter": rng.random() < 0.3},
        "address": {"street": f"{rng.randint(1, 999)} {words(1, 2).title()} Street", "city": rng.choice(CITIES),
                    "postal_code": f"{rng.randrange(10**5):05}"},
        "items": [{"sku": f"SKU-{rng.randrange(10**7):07}", "title": words(2, 4).title(), "description": words(6, 14),
                   "quantity": rng.randint(1, 5), "unit_price": rng.randrange(100, 50_000) / 100,
                   "warehouse": rng.choice(CITIES), "gift_wrap": rng.random() < 0.1} for _ in range(rng.randint(4, 8))],
        "history": [{"status": status, "at": moment(), "request_id": new_id()}
                    for status in ("created", "paid", "packed", "shipped", "delivered")[:rng.randint(2, 5)]],
    }, separators=(",", ":")).encode()


def make_rows(make_value, count, seed):
    rng = random.Random(seed)
    return [(key, make_value(rng)) for key in range(count)]


def paced(session, requests, per_second):
    """Sends each (statement, values) when it is due, however many are unanswered.

    Returns (statement, seconds, rows or exception) for each. The seconds count from when the request was due.
    """
    def note(outcome, statement, due):
        answers.put((statement, time.monotonic() - due, outcome))

    answers, began = queue.SimpleQueue(), time.monotonic()
    for index, (statement, values) in enumerate(requests):
        due = began + index / per_second
        time.sleep(max(0, due - time.monotonic()))
        session.execute_async(statement, values).add_callbacks(
            note, note, callback_args=(statement, due), errback_args=(statement, due))
    return [answers.get(timeout=60) for _ in requests]
