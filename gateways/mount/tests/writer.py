"""writer.py DATABASE JOURNAL_MODE HOST LOG: inserts rows for at most an hour, and appends each one to LOG once it is committed."""

import sqlite3
import sys
import time
import uuid

path, mode, host, log_path = sys.argv[1:]
run = str(uuid.uuid4())
database = sqlite3.connect(path, isolation_level=None)
database.execute(f"pragma journal_mode={mode}")
database.execute("pragma synchronous=full")
database.execute("create table if not exists rows(id integer primary key, host, run, padding)")
deadline = time.monotonic() + 3600
with open(log_path, "a", buffering=1) as log:
    while time.monotonic() < deadline:
        row = database.execute("insert into rows values(null, ?, ?, randomblob(1000))", (host, run)).lastrowid
        log.write(f"{row} {host} {run}\n")
        time.sleep(0.005)
