/** Reads what hosts(5) and nsswitch.conf(5) say about host names. */
import type { LookupAddress } from 'node:dns';

const { isIP } = process.getBuiltinModule('node:net');

const wordsOf = (line: string): readonly string[] => line.replace(/#.*/, '').trim().split(/\s+/);

/** Returns the addresses of all lines that list the name, which must be in lower case. `hosts` is the text of the file. */
export function listedAddresses(name: string, hosts: string): readonly LookupAddress[] {
  const bare = name.replace(/\.$/, '');
  const addresses = hosts
    .toLowerCase()
    .split('\n')
    .filter((line) => line.includes(bare))
    .map(wordsOf)
    .filter(([, ...names]) => names.includes(bare) || names.includes(`${bare}.`))
    .map(([address = '']) => address);
  return [...new Set(addresses)]
    .map((address) => ({ address, family: isIP(address) }))
    .filter(({ family }) => family !== 0);
}

/** Returns the names and aliases of all lines that begin with the address, in lower case. `hosts` is the text of the file. */
export function listedNames(address: string, hosts: string): readonly string[] {
  return hosts
    .toLowerCase()
    .split('\n')
    .filter((line) => line.includes(address))
    .map(wordsOf)
    .flatMap(([listed, ...names]) => (listed === address ? names : []));
}

/** Returns the sources of host names in their order, such as `files` and `dns`. `nsswitch` is the text of the file. */
export function hostSources(nsswitch: string): readonly string[] {
  const line = /^[ \t]*hosts[ \t]*:(.*)$/m.exec(nsswitch)?.[1] ?? '';
  const sources = wordsOf(line.replace(/\[[^\]]*\]/g, ' ')).filter((word) => word !== '');
  return sources.length === 0 ? ['files', 'dns'] : sources;
}
