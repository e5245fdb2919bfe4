"""A WSGI application with a client at module level. Each request counts itself, and appends its number to a list."""
import os
from pathlib import Path

import tholos

db = tholos.connect(os.environ["AGENT_HOST"], keyspace="k", ca=os.environ["AGENT_CA"], user="web",
                    password=Path(os.environ["AGENT_PASSWORD_FILE"]).read_text, timeout=60)
db.execute("SELECT * FROM counts")


def application(request, start_response):
    key, number = map(int, request["PATH_INFO"].split("/")[1:])
    db.execute("UPDATE counts SET n = n + 1 WHERE k = ?", [key])
    db.execute("UPDATE lists SET l = l + [?] WHERE k = ?", [number, key])
    start_response("200 OK", [])
    return [str(db.execute("SELECT n FROM counts WHERE k = ?", [key]).one().n).encode()]
