/** `endpoint`, `defrag`, `compaction` and the members of a cluster of one. */
import type { Invocation } from '../runner.js';
import { call, FORMATS, TOOK } from './words.js';

export const maintenance: readonly Invocation[] = [
  call('put foo 0'),
  call('put foo 1'),
  call('put foo 2'),
  call('put foo 3'),
  call('put foo 4'),
  call('put foo 5'),
  call('put foo 6'),
  ...FORMATS.map((format) => call(`member list -w ${format}`)),
  call('member list --hex -w json'),
  call('member list --hex -w fields'),
  call('member list --consistency s'),
  call('member list --consistency x'),
  call('mem li'),
  ...FORMATS.map((format) =>
    call(`endpoint health -w ${format}`, { masks: [TOOK, /(?:\xe2\x94\x80)+/g, / +/g] }),
  ),
  ...FORMATS.map((format) =>
    call(`endpoint status -w ${format}`, {
      masks: [
        /[0-9.]+ [kM]?B/g,
        /"(DBSize|DBSizeInUse)" : [0-9]+/g,
        /"dbSize(InUse)?":[0-9]+/g,
        /[0-9]+%/g,
        /"[Rr]aft(Applied)?Index" ?: ?[0-9]+/g,
        /[0-9]+, [0-9]+, , , false/,
        /(RAFT INDEX[^]*)/,
      ],
    }),
  ),
  ...FORMATS.map((format) => call(`endpoint hashkv -w ${format}`)),
  call('endpoint hashkv --rev 3'),
  call('endpoint hashkv --rev -1'),
  call('endpoint hashkv --rev 99999'),
  call('endpoint status --cluster', {
    masks: [/[0-9.]+ [kM]?B/g, /[0-9]+%/g, /[0-9]+, [0-9]+, , , false/],
  }),
  call('endpoint --cluster hashkv'),
  call('endpoint bogus'),
  call('endpoint'),
  ...FORMATS.map((format) => call(`alarm list -w ${format}`)),
  call('alarm list extra'),
  call('defrag', { masks: [TOOK] }),
  call('defrag --cluster', { masks: [TOOK] }),
  call('compaction 5'),
  call('compaction 5'),
  call('compaction 99999'),
  call('compaction x'),
  call('compaction'),
  call('compaction 6 --physical'),
  call('get foo --rev 3'),
  call('version', { masks: [/(?<=kvctl version: )\d+\.\d+\.\d+(\nGit SHA: .+)?/] }),
];
