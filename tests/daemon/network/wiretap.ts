/** Looks for markers in the packets on a link that a test has built. @module */

/** Counts as public, but has belonged to nobody since RFC 7526. Only for networks without a way out. */
export const PUBLIC_NET = "192.88.99";

/** Returns a script that runs `work`, and prints the `MARKER-name` words that have crossed `device`. */
export function tapScript(device: string, peer: string, work: string): string {
  // A last packet shows that the capture works, and that it has everything before it.
  return `tap=$(mktemp -d)
tcpdump -Z root -i ${device} -B 32768 -Unw $tap/packets 2> $tap/log > /dev/null & tapping=$!
trap 'kill $tapping 2> /dev/null || :; rm -r $tap' EXIT
until grep -qs listening $tap/log; do kill -0 $tapping; sleep 0.2; done
{ ${work}
} > /dev/null
until grep -q END-OF-TAP $tap/packets; do
  kill -0 $tapping; bash -c 'echo END-OF-TAP > /dev/udp/${peer}/9'; sleep 0.5
done
kill $tapping; wait $tapping; grep -q '^0 packets dropped by kernel' $tap/log
LC_ALL=C grep -aoP 'MARKER-\\K[a-z]+(?=-)' $tap/packets | sort -u | xargs`;
}
