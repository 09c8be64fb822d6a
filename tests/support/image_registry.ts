/**
 * A registry on loopback that serves one image according to the OCI distribution specification.
 *
 * @module
 */
import { type ContainerEngine, IMAGE } from "./container_engine.ts";

interface Index {
  readonly manifests: readonly { readonly digest: string; readonly mediaType: string }[];
}

export class ImageRegistry {
  readonly digest: string;
  readonly #server: Deno.HttpServer<Deno.NetAddr>;

  private constructor(server: Deno.HttpServer<Deno.NetAddr>, digest: string) {
    this.#server = server;
    this.digest = digest;
  }

  /** Serves the image of an engine, which may then use this registry. */
  static async of(engine: ContainerEngine): Promise<ImageRegistry> {
    const folder = `${engine.folder}/registry`;
    await engine.podman("save", "--quiet", "--format", "oci-dir", "--output", folder, IMAGE);
    const index: Index = JSON.parse(Deno.readTextFileSync(`${folder}/index.json`));
    const [manifest = { digest: "", mediaType: "" }] = index.manifests;
    const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, (request) => {
      const { pathname } = new URL(request.url);
      if (pathname === "/v2/") return new Response();
      const [, kind, name = ""] = /^\/v2\/shop\/(manifests|blobs)\/(.*)$/.exec(pathname) ?? [];
      const digest = kind === "manifests" && name === "1" ? manifest.digest : name;
      try {
        const bytes = Deno.readFileSync(`${folder}/blobs/${digest.replace(":", "/")}`);
        const type = kind === "manifests" ? manifest.mediaType : "application/octet-stream";
        const headers = { "Content-Type": type, "Docker-Content-Digest": digest };
        return new Response(bytes, { headers });
      } catch {
        return new Response("", { status: 404 });
      }
    });
    const registry = new ImageRegistry(server, manifest.digest);
    engine.trust([registry.name.split("/")[0] ?? ""]);
    return registry;
  }

  /** The name of the image in this registry. */
  get name(): string {
    return `127.0.0.1:${this.#server.addr.port}/shop:1`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.shutdown();
  }
}
