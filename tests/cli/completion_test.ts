/**
 * What each shell suggests after the given words, tested with the generated script in the shell
 * itself.
 */
import assert from "node:assert/strict";
import { shellWord } from "../../mod/base/text/shell_word.ts";
import { pentad } from "../support/pentad_command.ts";
import { cli, withDaemon } from "./world.ts";

interface Shell {
  readonly name: string;
  readonly options: readonly string[];
  /**
   * Shell code that prints the suggestions of `script` after these words; the last one is
   * incomplete.
   */
  readonly asks: (script: string, words: readonly string[]) => string;
}

function quoted(words: readonly string[]): string {
  return words.map((word) => `'${word}'`).join(" ");
}

const SHELLS: readonly Shell[] = [
  {
    name: "bash",
    options: ["--norc"],
    asks: (script, words) =>
      `${script}
COMP_WORDS=(pentad ${quoted(words)}); COMP_CWORD=${words.length}; _pentad
printf '%s\\n' "\${COMPREPLY[@]}"`,
  },
  {
    // Loaded from the search path, as zsh does; compadd selects the words that match.
    name: "zsh",
    options: ["-f"],
    asks: (script, words) =>
      `folder=$(mktemp -d); cat > "$folder/_pentad" <<'END'
${script}
END
fpath=("$folder" $fpath); autoload -Uz _pentad
compadd() { shift; print -l -- \${(M)@:#\${words[CURRENT]}*} }
words=(pentad ${quoted(words)}); CURRENT=${words.length + 1}
_pentad; rm -r "$folder"`,
  },
  {
    name: "fish",
    options: ["--no-config"],
    asks: (script, words) => `${script}\ncomplete -C 'pentad ${words.join(" ")}'`,
  },
];

async function said(shell: Shell, text: string, env = {}): Promise<string | null> {
  try {
    const command = new Deno.Command(shell.name, { args: [...shell.options, "-c", text], env });
    const { success, stdout, stderr } = await command.output();
    const decoder = new TextDecoder();
    assert.ok(success, decoder.decode(stderr));
    assert.equal(decoder.decode(stderr), "");
    return decoder.decode(stdout);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

for (const shell of SHELLS) {
  const ignore = await said(shell, "true") === null;
  if (ignore) console.log(`skipped  completion in ${shell.name}: this host has none`);
  Deno.test(
    `${shell.name} offers completions that match the preceding words`,
    { ignore },
    async () => {
      const { out: script } = await cli(["completion", shell.name]);
      const offers = async (...words: string[]) => {
        const list = await said(shell, shell.asks(script, words));
        return (list ?? "").trim().split("\n").sort();
      };
      assert.deepEqual(await offers("sta"), ["start", "status"]);
      assert.deepEqual(await offers("ha", "mi"), ["migrate"]);
      assert.deepEqual(await offers("--json", "config", "h"), ["history"]);
      assert.deepEqual(await offers("ha", "add", "--comm"), ["--command", "--comment"]);
    },
  );

  Deno.test(
    `${shell.name} offers the names of services only where one is expected`,
    { ignore },
    async () => {
      await withDaemon(async ({ socket, directory }) => {
        const program = pentad().map(shellWord).join(" ");
        const wrapper =
          `#!/bin/sh\necho >>${directory}/calls\nexec ${program} --socket ${socket} "$@"\n`;
        Deno.writeTextFileSync(`${directory}/pentad`, wrapper, { mode: 0o755 });
        const { out: script } = await cli(["completion", shell.name]);
        const offers = async (...words: string[]) => {
          const env = { PATH: `${directory}:${Deno.env.get("PATH")}` };
          return (await said(shell, shell.asks(script, words), env))?.trim();
        };

        assert.equal(await offers("restart", "we"), "web");
        assert.equal(await offers("ha", "show", "we"), "web");
        assert.equal(await offers("move", "web", "we"), "");
        assert.equal(await offers("node", "we"), "");
        assert.equal(Deno.readTextFileSync(`${directory}/calls`), "\n\n");
      });
    },
  );
}
