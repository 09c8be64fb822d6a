/** Builds the Perl expressions that examine the installed code of Proxmox VE. Pure. @module */

/** One thing that pentad expects to find. */
export interface Probe {
  /** Follows "expected" in a message. */
  readonly expected: string;
  /** An expression that is true if it is so. It may die instead of being false. */
  readonly perl: string;
}

/** Reads the loaded modules whose path starts with a prefix, without their comment lines. */
const SEARCH = String.raw`my $search = sub {
    my ($prefix, $pattern) = @_;
    for my $module (grep { index($_, $prefix) == 0 } keys %INC) {
        open(my $file, '<', $INC{$module}) or next;
        return 1 if join('', grep { !/^\s*#/ } <$file>) =~ /$pattern/m;
    }
    return 0;
};`;

export function quotePerl(text: string): string {
  return `'${text.replace(/['\\]/g, "\\$&")}'`;
}

/** Returns an expression that yields what the first failing probe expects; empty if none fails. */
export function renderProbes(probes: readonly Probe[]): string {
  const tests = probes.map(({ expected, perl }) => `!eval { ${perl} } ? ${quotePerl(expected)} :`);
  return `do {\n${SEARCH}\n${tests.join("\n")} '' }`;
}

/** Expects functions in a module below `PVE::`; `names` are separated by spaces. */
export function expectFunctions(module: string, names: string): readonly Probe[] {
  return names.split(" ").map((name) => ({
    expected: `the function PVE::${module}::${name}`,
    perl: `require PVE::${module}; PVE::${module}->can('${name}')`,
  }));
}

/** Expects a method of the API that takes these parameters. */
export function expectMethod(module: string, method: string, parameters: string): Probe {
  const owner = `PVE::API2::${module}`;
  return {
    expected: `the method ${owner}::${method} (${parameters})`,
    perl: `require ${owner}; my $schema = ${owner}->map_method_by_name('${method}')->{parameters};
      !grep { !$schema->{properties}{$_} } qw(${parameters})`,
  };
}

/**
 * Expects code in a module, or in one below it that it loads, because functions often move there.
 * This is for what cannot be tried without a guest.
 */
export function expectCode(module: string, expected: string, pattern: RegExp): Probe {
  const prefix = `PVE/${module.replaceAll("::", "/")}`;
  return {
    expected: `${expected} in PVE::${module}`,
    perl: `require PVE::${module}; $search->('${prefix}', ${quotePerl(pattern.source)})`,
  };
}

/** Matches these patterns in this order, within one top-level function or statement. */
export function inOrder(...patterns: readonly RegExp[]): RegExp {
  return new RegExp(patterns.map(({ source }) => source).join(String.raw`(?:.*\n(?!\}))*?.*`));
}
