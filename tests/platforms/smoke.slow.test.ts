/**
 * Goal: the packed packages work on the oldest Node that they accept, and refuse an older one. Method: an ordinary user runs smoke.mjs in a folder whose
 * name has a space and an umlaut. The jobs for macOS and Windows run this file too.
 */
import { execFile } from 'node:child_process';
import { chmodSync, chownSync, copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { installNode } from '../../scripts/npm.mjs';
import { installPacked } from './packed.js';

const timeout = 15 * 60_000;
/** Root hands the test over to the user `nobody`. */
const user = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : undefined;
const work = mkdtempSync(join(tmpdir(), 'kv-smoke-'));
const project = join(work, 'grüne Wiese');

beforeAll(async () => {
  await installPacked(project);
  for (const program of ['smoke.mjs', 'classes.mjs'])
    copyFileSync(join(import.meta.dirname, program), join(project, program));
  chmodSync(work, 0o755);
  if (user !== undefined) chownSync(project, user.uid, user.gid);
}, timeout);

afterAll(() => {
  rmSync(work, { recursive: true, force: true, maxRetries: 5 });
}, timeout);

test.for(['26.0.0'])(
  'the smoke test passes on Node %s',
  { timeout },
  async (version, { signal, skip }) => {
    const node =
      installNode(join(work, `nöde ${version}`), version) ??
      skip('npm has no Node for this platform');
    const options = { ...user, cwd: project, env: { HOME: project }, signal };
    const { stdout } = await promisify(execFile)(node, ['smoke.mjs'], options);
    expect(stdout).toContain(`passed on ${process.platform} with Node ${version}`);
  },
);

test.for([
  ['etcd', 'etcd'],
  ['kvctl', 'etcdctl'],
  ['kvutl', 'etcdutl'],
] as const)(
  '%s says what to do on a Node that is too old',
  { timeout },
  async ([program, name], { skip }) => {
    const node =
      installNode(join(work, `old ${name}`), '20.20.2') ??
      skip('npm has no Node for this platform');
    const started = promisify(execFile)(node, [`node_modules/@kv/${name}/dist/main.js`], {
      cwd: project,
    });
    await expect(started).rejects.toThrow(
      new RegExp(`Node 20.20.2 is too old: 26 or newer .* "npx --no -- ${program}"`),
    );
  },
);

test('in one application, instanceof holds for every exported class', { timeout }, async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['classes.mjs'], { cwd: project });
  expect(stdout).toContain('instanceof holds');
});
