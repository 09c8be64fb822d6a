/** Property strings of Proxmox VE: `name=value,name=value`. @module */

/** Returns the value of a property, matching its name case-insensitively; null if it is missing. */
export function propertyIn(text: string, name: string): string | null {
  for (const part of text.split(",")) {
    const equals = part.indexOf("=");
    if (equals >= 0 && part.slice(0, equals).trim().toLowerCase() === name) {
      return part.slice(equals + 1).trim();
    }
  }
  return null;
}

/** The one value of a property string that may be written without its key, in any position. */
export function mainValue(text: string, key: string): string | null {
  return propertyIn(text, key) ?? text.split(",").find((part) => !part.includes("="))?.trim() ??
    null;
}
