/** The offline operations that the tests interrupt, and what must hold after an interruption. */
import { cpSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { findEngine } from '@kv/engine';
import { expect } from 'vitest';
import {
  adopt,
  backup,
  BACKUP_STATE,
  contentsOf,
  kvutl,
  makeEtcdMember,
  makeMember,
  namesBelow,
  newFolder,
  stateOf,
  type Answer,
  SAME_REVISIONS,
} from './directories.js';

const folder = newFolder();

export function removeScenarios(): void {
  rmSync(folder, { recursive: true });
}

/** What each run begins with, and where it takes place. */
const template = join(folder, 'template');
export const root: string = join(folder, 'root');
const [data, log, output] = ['data', 'log', 'output'].map((name) => join(root, name)) as [
  string,
  string,
  string,
];

export interface Scenario {
  readonly name: string;
  prepare(): Promise<void>;
  /** The arguments of kvutl, or `takeover` with the data directory and the log directory. */
  readonly args: readonly string[];
  /** Whether the commit point has been passed. */
  isCommitted(): boolean;
  expectResult(): Promise<void>;
  /** For a source that the operation opens, so that its files change although its contents do not. */
  expectSource?(): Promise<void>;
}

const expectMember = async (dataDir: string, walDir = ''): Promise<void> => {
  expect(await stateOf(dataDir, walDir)).toEqual(BACKUP_STATE);
};

const takeover = (name: string, walDir: string, arrange = (): void => undefined): Scenario => ({
  name,
  prepare: async () => {
    await makeEtcdMember(data);
    arrange();
  },
  args: ['takeover', data, walDir],
  isCommitted: () => existsSync(join(data, 'member.etcd')),
  expectResult: async () => {
    expect(contentsOf(join(data, 'member.etcd'))).toEqual({
      ...contentsOf(join(template, 'data/member')),
      ...(existsSync(join(template, 'log')) && {
        wal: 'folder',
        ...prefixed(contentsOf(join(template, 'log'))),
      }),
    });
    await expectMember(data, walDir);
  },
});

const prefixed = (files: Readonly<Record<string, string>>): Record<string, string> =>
  Object.fromEntries(Object.entries(files).map(([name, digest]) => [`wal/${name}`, digest]));

const store = join(data, 'member/snap/db');
const conversion = (from: string, to: string): Scenario => ({
  name: `convert from ${from} to ${to}`,
  prepare: () => makeMember(data, `--storage-engine=${from}`),
  args: ['convert', '--data-dir', data, '--storage-engine', to],
  isCommitted: () => existsSync(`${store}.next`) || findEngine(store) === to,
  expectResult: async () => {
    expect(findEngine(store)).toBe(to);
    await expectMember(data);
  },
  expectSource: async () => {
    expect(findEngine(store)).toBe(from);
    await expectMember(data);
  },
});

export const scenarios: readonly Scenario[] = [
  {
    name: 'restore with a separate log',
    prepare: () => Promise.resolve(),
    args: ['snapshot', 'restore', backup, '--data-dir', data, '--wal-dir', log, SAME_REVISIONS],
    isCommitted: () => existsSync(join(data, 'member')),
    expectResult: () => expectMember(data, log),
  },
  takeover('takeover', ''),
  takeover('takeover with a new --wal-dir', log),
  takeover("takeover with etcd's separate log", log, () => {
    renameSync(join(data, 'member/wal'), log);
  }),
  {
    name: 'export',
    prepare: () => makeMember(data),
    args: ['export', '--data-dir', data, '--output', output],
    isCommitted: () => existsSync(join(output, 'member')),
    expectResult: async () => {
      expect(contentsOf(data)).toEqual(contentsOf(join(template, 'data')));
      const { stdout } = await kvutl('hashkv', join(output, 'member/snap/db'));
      expect(stdout).toBe(`${BACKUP_STATE.hash}, ${BACKUP_STATE.revision}, 7\n`);
      expect((await kvutl('wal', 'dump', join(output, 'member/wal'))).stdout).toContain(
        '"index":1',
      );
    },
  },
  conversion('sqlite', 'leveldb'),
  conversion('leveldb', 'sqlite'),
];

export function reset(): void {
  rmSync(root, { recursive: true, force: true });
  cpSync(template, root, { recursive: true });
}

const leftovers = (): readonly string[] =>
  namesBelow(root).filter((name) => /\.(staging|converting|next)\b/.test(name));

export function runScenario({ args }: Scenario): Promise<Answer> {
  const [command, dataDir = '', walDir] = args;
  return command === 'takeover' ? adopt(dataDir, walDir) : kvutl(...args);
}

/** Makes the state to which `reset` returns. */
export async function prepare(scenario: Scenario): Promise<void> {
  for (const path of [root, template]) rmSync(path, { recursive: true, force: true });
  mkdirSync(root);
  await scenario.prepare();
  renameSync(root, template);
  reset();
}

/** `first`: the answer of the interrupted run. `wasAlive`: whether that run saw an error and could clean up. */
export async function expectRecovery(
  scenario: Scenario,
  first: Answer,
  wasAlive: boolean,
): Promise<void> {
  if (first.code === 0) {
    await scenario.expectResult();
    return;
  }
  const isCommitted = scenario.isCommitted();
  if (wasAlive) {
    expect(first.stderr.includes('The result is committed'), first.stderr).toBe(isCommitted);
  }
  if (!isCommitted) {
    if (wasAlive) expect(leftovers(), first.stderr).toEqual([]);
    const before = contentsOf(template);
    if (scenario.expectSource !== undefined) await scenario.expectSource();
    else if (!wasAlive) expect(contentsOf(root)).toMatchObject(before);
    else {
      // This is the state on which the uninterrupted run has succeeded.
      expect(contentsOf(root), first.stderr).toEqual(before);
      return;
    }
  }
  // Once its plan is gone, the command has done all its work, and it does not overwrite its own result.
  const hadFinished = isCommitted && !leftovers().some((name) => /\.(json|next)$/.test(name));
  const second = await runScenario(scenario);
  if (!hadFinished) expect(second.code, second.stderr).toBe(0);
  expect(leftovers()).toEqual([]);
  await scenario.expectResult();
}
