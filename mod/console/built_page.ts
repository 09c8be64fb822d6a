/** The build replaces this file in its copy of the sources (`scripts/build/sources.ts`). @module */

/** The bundled page; null if this program runs from source. */
export const BUILT_PAGE: { readonly script: string; readonly style: string } | null = null;
