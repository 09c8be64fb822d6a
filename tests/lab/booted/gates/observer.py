"""Prints a line for each frame of the test's server and guest, with the host's port that it came from."""
import ctypes
import socket
import struct
import sys
import time

SENDERS = {b"\x02\x70": "server", b"\x02\x71": "macvlan", b"\x02\x72": "guest"}
SO_TIMESTAMP = 29
SO_RCVBUFFORCE = 33
server, router = map(socket.inet_aton, sys.argv[1:3])

link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
link.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)
link.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 26)
# The kernel runs this filter: accept a frame only if its source's MAC begins with 02.
code = ctypes.create_string_buffer(struct.pack("HBBI" * 4, 0x30, 0, 0, 6, 0x15, 0, 1, 2, 6, 0, 0, 256, 6, 0, 0, 0))
link.setsockopt(socket.SOL_SOCKET, 26, struct.pack("HP", 4, ctypes.addressof(code)))
link.settimeout(0.1)

mac = bytes.fromhex(sys.argv[3].replace(":", ""))
question = b"\xff" * 6 + mac + bytes.fromhex("08060001080006040001") + mac + router + bytes(6) + server
asked = 0
while True:
    if time.time() - asked > 0.2:
        asked = time.time()
        link.sendto(question, ("br1", 0))
    try:
        frame, [(_, _, stamp)], _, (port, _, direction, *_) = link.recvmsg(256, 64)
    except TimeoutError:
        continue
    sender = SENDERS.get(frame[6:8])
    if sender is None or direction == socket.PACKET_OUTGOING or port == "br1":
        continue

    kinds = {b"\x08\x06": "arp", b"\x86\xdd": "ipv6", b"\x08\x00": {6: "tcp", 17: "udp"}.get(frame[23])}
    numbers = struct.unpack_from("<3I", frame, 0x38) if frame[42:56] == b"gate-test-data" else ()
    seconds, microseconds = struct.unpack("qq", stamp)
    at = seconds * 1000 + microseconds // 1000
    print(at, port, sender, kinds.get(frame[12:14]), *numbers, flush=True)
