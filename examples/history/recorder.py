"""Runs transactions on lists through a DB-API driver, and prints their history."""
import argparse, importlib, itertools, json, random, threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

CLIENTS = 5
# All values are integers, so they stand in the text, whatever the driver's paramstyle is.
APPEND = """INSERT INTO quorate_lists (k, v) VALUES ({key}, ' {value}')
            ON CONFLICT (k) DO UPDATE SET v = quorate_lists.v || ' {value}'"""

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("driver", type=importlib.import_module, help="a module, such as sqlite3")
parser.add_argument("database", help="the argument of connect(), or several as a JSON object")
parser.add_argument("--begin", default="BEGIN", help="the statements that begin a transaction")
parser.add_argument("--append", default=APPEND, help="the upsert, with {key} and {value}")
parser.add_argument("--count", type=int, default=1000, help="the number of transactions")
options = parser.parse_args()
numbers, processes, printing = iter(range(options.count)), itertools.count(), threading.Lock()


def connect():
    if options.database.startswith("{"):
        return closing(options.driver.connect(**json.loads(options.database)))
    return closing(options.driver.connect(options.database))


def event(process, type, value, **error):
    with printing:
        print(json.dumps({"process": process, "type": type, "f": "txn", "value": value, **error}))


def step(cursor, f, key, value):
    if f == "append":
        cursor.execute(options.append.format(key=key, value=value))
        return [f, key, value]
    cursor.execute(f"SELECT v FROM quorate_lists WHERE k = {key}")
    words = [word for row in cursor.fetchall() for word in str(row[0]).split()]
    return [f, key, [int(word) if word.isdecimal() else word for word in words]]


def session(process, cursor):
    """Runs transactions until one has an error. Returns true if none is left."""
    for number in numbers:
        # Five keys are in use, and the oldest is retired after every ten transactions.
        keys = [number // 10 + random.randrange(5) for _ in range(random.randint(1, 4))]
        steps = [random.choice([["r", key, None], ["append", key, 4 * number + at]])
                 for at, key in enumerate(keys)]
        event(process, "invoke", steps)
        outcome = "fail"  # Without COMMIT, it certainly has no effect.
        try:
            for statement in options.begin.split(";"):
                cursor.execute(statement)
            results = [step(cursor, *one) for one in steps]
            outcome = "info"  # If COMMIT has an error, it may have taken effect all the same.
            cursor.execute("COMMIT")
        except Exception as error:  # Not every driver keeps to its class Error.
            event(process, outcome, steps, error=str(error))
            return False
        event(process, "ok", results)
    return True


def client(_):
    for process in processes:  # Each connection is a new process. Closing it rolls back.
        with connect() as connection:
            if session(process, connection.cursor()):
                return


with connect() as first, ThreadPoolExecutor(CLIENTS) as pool:
    first.cursor().execute("DROP TABLE IF EXISTS quorate_lists")
    first.cursor().execute("CREATE TABLE quorate_lists (k INTEGER PRIMARY KEY, v VARCHAR(4000))")
    first.commit()
    list(pool.map(client, range(CLIENTS)))
