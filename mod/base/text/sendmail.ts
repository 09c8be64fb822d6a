/** Reads a call of sendmail(1), as cron, mail(1) and PHP make it. Pure. @module */

/** The options that take the next word, unless their value is attached. */
const WITH_VALUE = /^-[BCFLNORVXfhr]$/;

export interface Submission {
  readonly from: string;
  readonly to: readonly string[];
  readonly message: string;
}

/** A server completes the header only of its own host's mail, so this does. */
export function parseSubmission(args: readonly string[], input: string, date: string): Submission {
  const words = [...args];
  let [from, readsHeader] = ["", false];
  while (words[0]?.startsWith("-")) {
    const option = words.shift() ?? "";
    if (option === "--") break;
    const value = WITH_VALUE.test(option) ? words.shift() ?? "" : option.slice(2);
    if (/^-[fr]/.test(option)) from = listAddresses(value)[0] ?? "";
    readsHeader ||= /^-[iv]*t/.test(option);
  }
  const fields = [...input.match(/[!-9;-~]+:[^\n]*(?:\n[ \t][^\n]*)*\n/gy) ?? []];
  const body = input.slice(fields.join("").length).replace(/^\r?\n/, "");
  const findValues = (name: RegExp) =>
    fields.filter((each) => name.test(each)).map((each) => each.slice(each.indexOf(":") + 1));
  const lists = [...words, ...readsHeader ? findValues(/^(to|b?cc):/i) : []];
  const header = [
    ...findValues(/^from:/i).length > 0 ? [] : [`From: <${from}>\n`],
    ...findValues(/^date:/i).length > 0 ? [] : [`Date: ${date}\n`],
    ...fields.filter((each) => !/^bcc:/i.test(each)),
  ];
  return {
    from,
    to: [...new Set(lists.flatMap(listAddresses))],
    message: `${header.join("")}\n${body}`,
  };
}

function listAddresses(list: string): string[] {
  return list.replace(/"[^"]*"|\([^()]*\)/g, "").split(",")
    .flatMap((each) => (/<([^<>]*)>/.exec(each)?.[1] ?? each).split(/\s+/))
    .filter((each) => /^[^\p{Cc}<>:;]+$/u.test(each));
}
