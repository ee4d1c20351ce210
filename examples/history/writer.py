"""Tests a small store with five clients, and prints the history. --stale breaks the store."""
import json, random, sys, threading, time

CLIENTS = 5
store = {"leader": None, "copy": None}
printing = threading.Lock()


def ask(f, value):
    """The system under test. Replace this with a request to your own system."""
    time.sleep(random.random() / 1000)
    if f == "write":
        store["leader"] = value
        if value % 10 == 2:  # The replica lags.
            store["copy"] = value
    else:
        value = store["copy" if "--stale" in sys.argv else "leader"]
    if random.random() < 0.02:
        raise TimeoutError("the answer is lost")
    return value


def event(process, type, f, value):
    line = {"process": process, "type": type, "f": f, "key": "x", "value": value}
    with printing:
        print(json.dumps(line))


def client(process):
    for number in range(100):
        f = random.choice(["read", "write"])
        value = 1000 * process + number if f == "write" else None
        event(process, "invoke", f, value)
        try:
            event(process, "ok", f, ask(f, value))
        except ConnectionRefusedError:  # It certainly did not happen.
            event(process, "fail", f, value)
        except OSError:  # A timeout, for example: it may have happened, or may still happen.
            event(process, "info", f, value)
            process += CLIENTS  # The client continues with a new process id.


for process in range(CLIENTS):
    threading.Thread(target=client, args=[process]).start()
