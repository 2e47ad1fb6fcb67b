/** The flags, variables and file keys of etcd 3.5 and 3.6. Goal: a member starts with the configuration that its etcd had. */
import { spawnSync } from 'node:child_process';
import { etcdPath, need, needs, otherEtcdVersions } from '@kv/harness';
import { bootstrapProblem } from '@kv/member';
import { describe, expect, it } from 'vitest';
import type { ParsedConfig } from './daemon-config.js';
import { variableOf, type FlagType } from './flags/flag-spec.js';
import { FLAG_BY_NAME } from './flags/table.js';
import { FORMER_BY_NAME, FORMER_FLAGS } from './flags/former.js';
import { parseConfig } from './parse-config.js';

type Run = Extract<ParsedConfig, { type: 'run' }>;

const parse = (words: readonly string[], env: Record<string, string> = {}, text = '') =>
  parseConfig(words, env, () => ({ text }));

function run(...sources: Parameters<typeof parse>): Run {
  const found = parse(...sources);
  if (found.type !== 'run') throw new Error(`not a run: ${JSON.stringify(found)}`);
  return found;
}

const runFile = (text: string): Run => run(['--config-file=c.yaml'], {}, text);
const warnings = ({ notes }: Run) =>
  notes.filter(({ message }) => /older etcd|deprecated|unrecognized/.test(message));
const configOf = ({ member, daemon }: Run) => ({ member, daemon });

/** Returns a sample value as written on the command line, and as written in a file, where durations are nanoseconds. */
function sampleOf(type: FlagType): readonly [string, string] {
  if (type === 'bool') return ['true', 'true'];
  if (type === 'duration') return ['7s', '7000000000'];
  return type === 'string' ? ['a:1', '"a:1"'] : ['7', '7'];
}

describe.each(FORMER_FLAGS.filter(({ successor }) => successor.type !== 'none'))(
  '$name',
  (flag) => {
    it('works as flag, variable and key, and the warning gives a new flag that does the same', () => {
      const [value, inFile] = sampleOf(flag.type);
      // The flag that persists lease checkpoints is refused unless lease checkpoints are enabled.
      const gates = flag.name.endsWith('persist') ? 'LeaseCheckpoint=true' : 'AllBeta=false';
      const others = [`--feature-gates=${gates}`];
      const byFlag = run([...others, `--${flag.name}=${value}`]);
      const warning = byFlag.notes.find(({ fields }) => fields?.['flag'] === flag.name);
      expect(warning?.message).toBe('flag of an older etcd has a new name');
      const expected = configOf(run([...others, String(warning?.fields?.['use'])]));
      expect(configOf(byFlag)).toEqual(expected);
      expect(configOf(run(others, { [variableOf(flag.name)]: value }))).toEqual(expected);
      const byKey = runFile(`feature-gates: ${gates}\n${flag.file}: ${inFile}\n`);
      expect(configOf(byKey)).toEqual(expected);
      expect(warnings(byKey)).toMatchObject([{ fields: { flag: flag.name } }]);
    });
  },
);

it("takes the flags of kubeadm's pod for etcd 3.5", () => {
  const found = run([
    '--experimental-initial-corrupt-check=true',
    '--experimental-watch-progress-notify-interval',
    '5s',
  ]);
  expect(found.member).toMatchObject({
    initialCorruptCheck: true,
    watchProgressNotifyIntervalMs: 5000,
  });
  expect(warnings(found).map(({ fields }) => fields?.['use'])).toEqual([
    '--watch-progress-notify-interval=5s',
    '--feature-gates=InitialCorruptCheck=true',
  ]);
});

it('prefers the new name when both are set, and says so', () => {
  const found = run(['--corrupt-check-time=1s', '--feature-gates=InitialCorruptCheck=false'], {
    ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME: '2s',
    ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: 'true',
  });
  expect(found.member).toMatchObject({ corruptCheckIntervalMs: 1000, initialCorruptCheck: false });
  const ignored = 'flag of an older etcd is ignored, because its new name is set too';
  expect(warnings(found).map(({ message }) => message)).toEqual([ignored, ignored]);
});

it('refuses a bad value under the name that was given', () => {
  expect(parse(['--experimental-corrupt-check-time=soon'])).toMatchObject({
    text: 'invalid value "soon" for flag -experimental-corrupt-check-time: parse error',
  });
  const found = parse(['--config-file=c.yaml'], {}, 'experimental-memory-mlock: 3\n');
  expect(found).toMatchObject({ type: 'problems' });
  expect(JSON.stringify(found)).toContain('experimental-memory-mlock');
});

it('accepts the defaults of 3.5 for what has been removed', () => {
  const words = ['--enable-v2=false', '--proxy=off', '--discovery='];
  const found = run([...words, '--discovery-fallback=proxy', '--v2-deprecation=not-yet']);
  expect(found.member).toEqual(run([]).member);
  expect(warnings(found)).toHaveLength(5);
  const file = "proxy: 'off'\nproxy-failure-wait: 5000\ndiscovery:\ndiscovery-fallback: 'proxy'\n";
  expect(warnings(runFile(file)).map(({ fields }) => fields?.['flag'])).toEqual([
    'proxy',
    'proxy-failure-wait',
  ]);
});

it('does not let a v2 proxy or a member that waits for v2 discovery found a cluster', () => {
  expect(parse([], { ETCD_PROXY: 'on' })).toMatchObject({
    problems: [{ error: '--proxy=on is not supported: use "etcd grpc-proxy" or "etcd gateway"' }],
  });
  const { member } = run(['--discovery=http://127.0.0.1:1/token']);
  expect(bootstrapProblem(member, undefined)).toContain("couldn't find local name");
});

const older = otherEtcdVersions()
  .filter((version) => /^3\.[56]\./.test(version))
  .map((version) => etcdPath('etcd', version));
const needsOlder = needs(need.available('etcd 3.5 or 3.6', older.length > 0));

it('knows every flag in the help of the real programs', needsOlder, () => {
  for (const program of older) {
    const { stdout, stderr } = spawnSync(program, ['--help'], { encoding: 'utf8' });
    const names = [...`${stdout}${stderr}`.matchAll(/^ {2}--([a-z\d-]+)/gm)].map(([, it]) => it);
    expect(names.length).toBeGreaterThan(80);
    const unknown = names.filter(
      (name = '') => !FLAG_BY_NAME.has(name) && !FORMER_BY_NAME.has(name),
    );
    // etcd's `--help` also lists a few flags that etcd itself rejects, so leave those out.
    const real = unknown.filter((name = '') => {
      const answer = spawnSync(program, [`--${name}=1`, 'stray'], { encoding: 'utf8' });
      return !answer.stderr.includes('flag provided but not defined');
    });
    expect(real, program).toEqual([]);
  }
});
