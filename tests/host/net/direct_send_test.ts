/** Writes that bypass the runtime's event loop, on real sockets of the loopback interface. */
import assert from "node:assert/strict";
import { senderOf } from "../../../mod/host/ffi/runtime_socket.ts";
import { DIRECT_FROM, linuxTcp } from "../../../mod/host/linux/net/tcp.ts";
import { linuxUdp } from "../../../mod/host/linux/net/udp.ts";

Deno.test("of two connections to the same port, a sender writes to its own", async () => {
  using first = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = first.addr;
  using second = Deno.listen({ hostname: "127.0.0.2", port });
  using one = await Deno.connect({ hostname: first.addr.hostname, port });
  using two = await Deno.connect({ hostname: second.addr.hostname, port });
  using _oneEnd = await first.accept();
  using twoEnd = await second.accept();
  assert.equal(senderOf(twoEnd.localAddr, one.localAddr), null);
  assert.equal(senderOf(twoEnd.localAddr, null), null, "a connection is no UDP socket");
  assert.equal(senderOf(twoEnd.localAddr, twoEnd.remoteAddr)?.(Uint8Array.of(7)), 1);
  const buffer = new Uint8Array(2);
  assert.deepEqual([await two.read(buffer), buffer[0]], [1, 7]);
});

Deno.test("a connection keeps the order of its bytes when the kernel's buffer fills", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const opened = Promise.withResolvers<void>();
  const closed = Promise.withResolvers<void>();
  const events = { onOpen: opened.resolve, onData() {}, onClose: closed.resolve };
  const connection = linuxTcp().connect(`127.0.0.1:${listener.addr.port}`, events);
  using peer = await listener.accept();
  await opened.promise;
  let [sent, got] = [0, 0];
  const write = (length: number) =>
    connection.write(Uint8Array.from({ length }, () => sent++ % 251));
  const buffer = new Uint8Array(1 << 16);
  const readAll = async () => {
    while (got < sent) {
      const length = await peer.read(buffer) ?? assert.fail("the connection ended");
      assert.ok(buffer.subarray(0, length).every((byte) => byte === got++ % 251));
    }
  };
  for (let count = 0; count < 2 * DIRECT_FROM; count++) {
    write(10);
    await readAll();
  }
  write(10);
  assert.equal(connection.queued(), 0, "the kernel has the bytes when write() returns");
  while (connection.queued() === 0) write(100_003);
  write(10);
  await readAll();
  connection.close();
  await closed.promise;
});

Deno.test("a datagram is sent even if its socket is closed in the same turn", async () => {
  const received = Promise.withResolvers<unknown>();
  const udp = linuxUdp();
  const receiver = udp.open("127.0.0.1:0", (...packet) => received.resolve(packet));
  const sender = udp.open("127.0.0.2:0", () => {});
  sender.send(receiver.address, Uint8Array.of(1, 2));
  sender.close();
  assert.deepEqual(await received.promise, [sender.address, Uint8Array.of(1, 2)]);
  receiver.close();
});
