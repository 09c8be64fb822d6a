/** The names of container images. @module */

/** Placeholder for the digest of an image until a node has looked it up. */
const UNKNOWN_DIGEST = `sha256:${"0".repeat(64)}`;

/**
 * Adds a digest to the name of an image that has none, so that a definition that uses it can be
 * parsed, though not started.
 */
export function provisionalImage(image: string): string {
  return image.includes("@") ? image : `${image}@${UNKNOWN_DIGEST}`;
}
