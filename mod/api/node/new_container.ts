/** The request to check a new container on a node, and the response. @module */

/**
 * The result of checking a container. On success, `image` is the image name with its digest, or
 * null for a compose file. On failure, `fault` describes an error in the definition, or `why`
 * explains why the container would not start on this node.
 */
export type Prepared =
  | { readonly image: string | null }
  | { readonly fault: string }
  | { readonly why: string };

/** A new container, or a new image for an existing one. */
export interface NewContainer {
  readonly name: string;
  readonly properties: Readonly<Record<string, string>>;
  /**
   * True if an existing container is only getting a new image. Its ports may then already be in
   * use, by the container itself.
   */
  readonly isChange: boolean;
}
