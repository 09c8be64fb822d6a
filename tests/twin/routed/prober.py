"""Asks two hosts for a health URL without pause, and prints each change of the one that says 200."""
import sys
import threading
import time
import urllib.request

lock = threading.Lock()
last = None


def probe(name):
    global last
    try:
        # So patient that a frozen daemon finds these requests when it thaws.
        urllib.request.urlopen(f"http://{name}:5408/{sys.argv[1]}", timeout=60).close()
    except OSError:
        return
    with lock:
        if name != last:
            print(name, flush=True)
        last = name


while True:
    for host in ("nodeA", "nodeB"):
        threading.Thread(target=probe, args=(host,)).start()
    time.sleep(0.1)
