/** The names of container images. @module */

/** Placeholder for the digest of an image until a node has looked it up. */
const UNKNOWN_DIGEST = `sha256:${"0".repeat(64)}`;

/**
 * Adds a placeholder digest to an image name that has none. A container definition with this name
 * can be parsed, but the container cannot be started.
 */
export function provisionalImage(image: string): string {
  return image.includes("@") ? image : `${image}@${UNKNOWN_DIGEST}`;
}
