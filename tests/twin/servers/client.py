"""Writes numbers to the Redis at an address, and asks by ARP who has that address, until it is killed.

/given/confirmed gets each number that was confirmed, with the MAC that had last answered.
/given/twice gets a line whenever two machines answer the same question.
"""
import select, socket, sys, threading, time

import redis

ARP = 0x0806
address = sys.argv[1]
holder = "unknown"


def record(name, line):
    with open(f"/given/{name}", "a") as file:
        print(line, file=file)


def watch_address():
    global holder
    link = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ARP))
    link.bind(("eth0", ARP))
    wanted = socket.inet_aton(address)
    # It asks for an unused MAC and address, so that the answers do not refresh this host's ARP cache.
    asker = bytes.fromhex("0200000000fa") + wanted[:3] + bytes([250])
    question = bytes.fromhex("0001080006040001") + asker + bytes(6) + wanted
    while True:
        link.sendto(question, ("eth0", ARP, 0, 0, b"\xff" * 6))
        time.sleep(0.1)
        holders = set()
        while select.select([link], [], [], 0)[0]:
            packet = link.recv(64)
            if packet[7] == 2 and packet[14:18] == wanted and packet[18:28] == asker:
                holder = packet[8:14].hex(":")
                holders.add(holder)
        if len(holders) > 1:
            record("twice", holders)


threading.Thread(target=watch_address, daemon=True).start()
while True:
    time.sleep(0.1)
    number = time.time_ns()
    try:
        with redis.Redis(address, socket_timeout=2, socket_connect_timeout=1, retry=None) as server:
            server.rpush("ledger", number)
        record("confirmed", f"{number} {holder}")
    except redis.RedisError:
        pass
