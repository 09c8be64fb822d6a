/** The API of a fake node that has one definition of each kind. */
import { createApp } from "../../../mod/api/app.ts";
import { FakeNode } from "../fakes/fake_node.ts";

/** The files as an administrator might have typed them. */
const FILES: Readonly<Record<string, string>> = {
  "ha/resources.cfg": ["a", "b", "c"].map((name) => `exec: ${name}\n\tcommand ${name}\n`).join(""),
  "ha/rules.cfg": "node-affinity: home\n\tresources exec:c\n\tnodes nodeA:2,nodeB\n\tweight 7\n" +
    "\tdisable 1\n\tcomment near the tape drive\n",
  "priv/fence-devices.cfg":
    "fence: pdu\n\tnode nodeB\n\tagent fence_apc\n\tparams ip=192.0.2.1 password=SECRET\n",
  "priv/notifications.cfg":
    "webhook: chat\n\turl https://chat.example.org/SECRET\n\tsecret SECRET\n\n" +
    "mail: box\n\tto a@example.org\n\tserver example.org\n\tuser u\n\tpassword SECRET\n",
};

export async function setUp() {
  const node = new FakeNode();
  for (const [path, text] of Object.entries(FILES)) node.put(path, text);
  const app = createApp(node);
  const send = async (method: string, path: string, json?: unknown, headers: HeadersInit = {}) => {
    const body = json === undefined ? {} : { body: JSON.stringify(json) };
    return await app.request(path, { method, headers, ...body });
  };
  await send("POST", "/v1/ha/groups", { name: "shop", members: ["exec:a", "exec:b"] });
  const texts = () => Object.keys(FILES).map((path) => node.text(path));
  return { node, app, send, texts };
}
