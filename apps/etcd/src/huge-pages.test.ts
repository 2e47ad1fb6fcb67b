// Goal: the advice to use huge pages covers Node's machine code, and no memory that would become larger by it.
import { existsSync, readFileSync } from 'node:fs';
import { need, needs } from '@kv/harness';
import { expect, it } from 'vitest';
import { adviseHugePages, codeRangesOf } from './huge-pages.js';

const needsHugePages = need.that(
  existsSync('/sys/kernel/mm/transparent_hugepage'),
  'the kernel has no transparent huge pages',
);

it('finds only the executable mappings of the file, also if its path has a space', () => {
  const maps = [
    '00400000-0082e000 r--p 00000000 fe:00 53     /opt/my kv/node',
    '0082e000-03489000 r-xp 0042e000 fe:00 53     /opt/my kv/node',
    '7f1914000000-7f1934000000 rwxp 00000000 00:00 0 ',
    '7f1b9b41a000-7f1b9b41b000 r-xp 00000000 fe:00 54     /opt/my kv/node.so',
  ].join('\n');
  expect(codeRangesOf(maps, '/opt/my kv/node')).toEqual([{ start: 0x82e000n, bytes: 0x2c5b000n }]);
});

it('marks the code of this process', needs(needsHugePages), async () => {
  await adviseHugePages();
  const marked = readFileSync('/proc/self/smaps', 'utf8')
    .split(/^(?=\w+-\w+ )/m)
    .filter((mapping) => /^VmFlags:.* ex .* hg/m.test(mapping));
  expect(marked.length).toBeGreaterThan(0);
  for (const mapping of marked) expect(mapping).toContain(process.execPath);
});
