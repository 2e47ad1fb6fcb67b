/** Goal: each way to start has its place in the plan, and changes nothing else in it. Method: a table of flags and directories. */
import { expect, it } from 'vitest';
import { parseConfig } from '../../config/parse-config.js';
import { StoreReplaced } from '../store-replaced.js';
import { decide, type Plan } from './decide.js';
import type { StartOptions } from './options.js';

const FOUND = {
  nothing: { initialized: false, hasLog: false },
  'no WAL': { initialized: true, hasLog: false },
  'a WAL': { initialized: true, hasLog: true },
};
const RESTART: Plan = {
  phase: 'starting',
  follow: undefined,
  takeover: 'convert',
  discovery: 'skip',
  join: undefined,
  buildsInitialState: false,
  repair: undefined,
  checksPeerReleases: true,
  isStandalone: false,
};
const addresses = ['http://127.0.0.1:1'];
const JOIN = '--join=127.0.0.1:1 --initial-advertise-peer-urls=http://127.0.0.1:2';
const FOLLOW = '--follow=127.0.0.1:1';
const STRICT =
  '--initial-cluster=m=http://127.0.0.1:2 --initial-advertise-peer-urls=http://127.0.0.1:2';
const TOKEN = '--discovery-token=t --discovery-endpoints=http://127.0.0.1:1';
const follow = { settings: { source: { addresses } }, handed: undefined };

function planOf(flags: string, found: keyof typeof FOUND, more: Partial<StartOptions> = {}): Plan {
  const parsed = parseConfig(`--name=m ${flags}`.trim().split(' '), {}, () => ({
    error: 'no file',
  }));
  if (parsed.type !== 'run') throw new Error(JSON.stringify(parsed));
  return decide({ ...parsed, ...more }, FOUND[found]);
}

it.each<[string, keyof typeof FOUND, Partial<Record<keyof Plan, unknown>>]>([
  ['', 'nothing', { phase: 'founding' }],
  ['', 'no WAL', { phase: 'founding' }],
  ['', 'a WAL', {}],
  ['--force-new-cluster', 'a WAL', { checksPeerReleases: false }],
  ['--initial-cluster-state=existing', 'nothing', { phase: 'joining' }],
  ['--initial-cluster-state=existing', 'a WAL', {}],
  [JOIN, 'nothing', { phase: 'joining', join: { addresses } }],
  [JOIN, 'a WAL', { join: { addresses } }],
  [
    `${STRICT} --autopilot --join=127.0.0.1:1`,
    'nothing',
    { phase: 'founding', join: { addresses } },
  ],
  [FOLLOW, 'nothing', { follow, checksPeerReleases: false }],
  [FOLLOW, 'a WAL', { follow, checksPeerReleases: false }],
  [TOKEN, 'nothing', { phase: 'founding', discovery: 'run' }],
  [TOKEN, 'a WAL', { discovery: 'warn' }],
  ['--discovery-srv=kv.test', 'no WAL', { phase: 'founding', discovery: 'run' }],
  ['--discovery-srv=kv.test', 'a WAL', {}],
  [
    `${STRICT} --initial-restore-from=/b`,
    'nothing',
    { phase: 'founding', buildsInitialState: true },
  ],
  [
    `${STRICT} --initial-root-password-file=/p`,
    'nothing',
    { phase: 'founding', buildsInitialState: true },
  ],
])('plans a start with "%s" that finds %s', (flags, found, difference) => {
  expect(planOf(flags, found)).toMatchObject({ ...RESTART, ...difference });
});

it('never lets an embedded member take over from etcd', () => {
  expect(planOf('', 'a WAL', { isStandalone: true })).toEqual({
    ...RESTART,
    isStandalone: true,
    checksPeerReleases: false,
    takeover: 'refuse',
  });
});

it('repairs the failure of the previous daemon', () => {
  const failure = new Error('damage');
  expect(planOf('--autopilot', 'a WAL', { failure })).toEqual({
    ...RESTART,
    repair: failure,
    checksPeerReleases: false,
  });
});

it("does not take a follower's new store for damage", () => {
  const handed = {} as StoreReplaced['handed'];
  const plan = planOf(FOLLOW, 'a WAL', { failure: new StoreReplaced(handed) });
  expect(plan.follow?.handed).toBe(handed);
  expect(plan.repair).toBeUndefined();
});
