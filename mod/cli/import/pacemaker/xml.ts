/**
 * Parses the XML of Pacemaker's configuration (the CIB). Only this module uses the XML library, and
 * it is loaded only when a configuration is imported.
 *
 * @module
 */
import { DOMParser, type Element } from "@xmldom/xmldom";
import { unreadableAt } from "../text.ts";

/** An XML element with its location. */
export interface CibElement {
  readonly name: string;
  readonly line: number;
  readonly attributes: Readonly<Record<string, string>>;
  readonly children: readonly CibElement[];
}

/** The type of a DOM node that is an element. */
const ELEMENT = 1;
/**
 * The CIB section with the results of past operations. It makes up most of a large CIB, but
 * contains nothing to import.
 */
const STATUS = "status";

/** Parses the text. Throws an error with the line number if it is not well-formed XML. */
export function parseCib(file: string, text: string): CibElement {
  const refuse = (_: string, message: string, at?: { locator?: { lineNumber?: number } }) => {
    throw unreadableAt({ file, line: at?.locator?.lineNumber || 1 }, firstLine(message));
  };
  const { documentElement } = new DOMParser({ onError: refuse }).parseFromString(text, "text/xml");
  if (documentElement === null) {
    throw unreadableAt({ file, line: 1 }, "the file contains no XML element");
  }
  return elementOf(documentElement);
}

function elementOf(element: Element): CibElement {
  const children: CibElement[] = [];
  // Follow the sibling links: indexed access would rescan the list for each element.
  for (let child = element.firstChild; child !== null; child = child.nextSibling) {
    if (child.nodeType !== ELEMENT || element.nodeName === STATUS) continue;
    children.push(elementOf(child as Element));
  }
  return {
    name: element.nodeName,
    line: element.lineNumber ?? 1,
    attributes: Object.fromEntries([...element.attributes].map(({ name, value }) => [name, value])),
    children,
  };
}

function firstLine(message: string): string {
  return message.split("\n", 1)[0] ?? "";
}
