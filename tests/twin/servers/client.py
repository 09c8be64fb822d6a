"""Writes numbers to the Redis at an address, and asks by ARP who has that address, until it is killed.

    client.py ADDRESS [INTERFACE FOLDER]

FOLDER/confirmed gets each number that was confirmed, with the MAC that had last answered.
FOLDER/twice gets a line whenever a question is answered twice, even from the same MAC.
"""
import itertools, select, socket, sys, threading, time

ARP = 0x0806
ASKER_PREFIX = b"\x02\xfa"
address = sys.argv[1]
interface, folder = sys.argv[2:] or ("eth0", "/given")
holder = "unknown"


def record(name, line):
    with open(f"{folder}/{name}", "a") as file:
        print(line, file=file)


def watch_address():
    global holder
    link = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ARP))
    link.bind((interface, ARP))
    wanted = socket.inet_aton(address)
    answers = {}
    for number in itertools.count():
        # Each question has a MAC of its own and an unused address, so the answers refresh no ARP cache.
        asker = ASKER_PREFIX + number.to_bytes(4, "big") + wanted[:3] + bytes([250])
        question = bytes.fromhex("0001080006040001") + asker + bytes(6) + wanted
        link.sendto(question, (interface, ARP, 0, 0, b"\xff" * 6))
        time.sleep(0.1)

        while select.select([link], [], [], 0)[0]:
            packet = link.recv(64)
            asked_by = packet[18:24]
            if packet[7] != 2 or packet[14:18] != wanted or not asked_by.startswith(ASKER_PREFIX):
                continue
            holder = packet[8:14].hex(":")
            if asked_by in answers:
                record("twice", f"{time.strftime('%T')} {answers[asked_by]} {holder}")
            answers[asked_by] = holder


threading.Thread(target=watch_address, daemon=True).start()
while True:
    time.sleep(0.1)
    number = time.time_ns()
    try:
        with socket.create_connection((address, 6379), timeout=2) as server:
            server.sendall(b"RPUSH ledger %d\r\n" % number)
            if server.recv(64).startswith(b":"):
                record("confirmed", f"{number} {holder}")
    except OSError:
        pass
