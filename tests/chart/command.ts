/** Runs the chart's scenarios on the rig. It prints one line for each, and exits with 1 if one has failed. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { inspect, parseArgs } from 'node:util';
import { releaseFolder, ROOT } from '@kv/harness';
import { applyOverRelease } from './manifest.js';
import { Release, TAGS, type Setting } from './release.js';
import { restoreFromBucket, restoreFromClaim } from './restores.js';
import { packChart } from './rig/helm.js';
import { packImage, unpackImage, withDaemonOf, type Image } from './rig/images.js';
import { Rig } from './rig/rig.js';
import { enterSandbox, isInSandbox } from './rig/sandbox.js';
import { loseAllVolumes, ON_THREE_MEMBERS, scale } from './scenarios.js';

const ON_OWN_RELEASE = {
  scale,
  'lose-all-volumes': loseAllVolumes,
  'restore-claim': restoreFromClaim,
  'restore-s3': restoreFromBucket,
};
const SCENARIOS = [...Object.keys(ON_THREE_MEMBERS), ...Object.keys(ON_OWN_RELEASE), 'manifest'];
const MODES = ['plain', 'secure'];

const USAGE = `Usage: node tests/chart/main.ts [OPTION...]

  --scenarios=A,B        The scenarios to run. Default: all.
  --modes=A,B            plain has the chart's defaults, and secure adds TLS and users. Default: both.
  --sizes=3,5,3,1,3      The sizes through which the scenario scale leads a cluster of one member.
  --image=FILE           The image to test. Default: it is packed from the built workspace.
  --previous-image=FILE  The image from which the scenario upgrade starts. Default: the same one.
  --verbose              Print what happens to each pod.

Scenarios: ${SCENARIOS.join(', ')}.
restore-s3 needs moto, as moto_server in the PATH or in MOTO_SERVER.
`;

function parse(args: readonly string[]) {
  const { values } = parseArgs({
    args,
    options: {
      scenarios: { type: 'string', default: SCENARIOS.join() },
      modes: { type: 'string', default: MODES.join() },
      sizes: { type: 'string', default: '3,5,3,1,3' },
      image: { type: 'string' },
      'previous-image': { type: 'string' },
      // These two are set only for the sandbox.
      chart: { type: 'string', default: '' },
      released: { type: 'string', default: '' },
      verbose: { type: 'boolean' },
      help: { type: 'boolean' },
    },
  });
  const [scenarios, modes] = [values.scenarios.split(','), values.modes.split(',')];
  const isValid =
    scenarios.every((name) => SCENARIOS.includes(name)) &&
    modes.every((name) => MODES.includes(name));
  if (values.help === true || !isValid) {
    process.stdout.write(USAGE);
    process.exit(isValid ? 0 : 2);
  }
  return { ...values, scenarios, modes, sizes: values.sizes.split(',').map(Number) };
}

type Options = ReturnType<typeof parse>;

const newFolder = (parent = tmpdir()): string => mkdtempSync(join(parent, 'kv-chart-'));
const print = (line: string): void => void process.stdout.write(`${line}\n`);

/** Packs what the options do not name, and returns the arguments that name it. */
async function pack(options: Options): Promise<readonly string[]> {
  const folder = newFolder();
  process.on('exit', () => {
    rmSync(folder, { recursive: true, force: true });
  });
  const args = [`--chart=${await packChart(folder)}`];
  if (options.image === undefined) args.push(`--image=${await packImage(ROOT, newFolder(folder))}`);
  if (!options.scenarios.includes('manifest')) return args;
  return [...args, `--released=${releaseFolder()}`];
}

/** Runs one scenario, reports it, and returns whether it has passed. */
async function attempt(
  name: string,
  { rig, namespace }: Setting,
  scenario: () => Promise<void>,
): Promise<boolean> {
  const startMs = performance.now();
  const title = (): string =>
    `${name} in ${namespace} (${Math.round((performance.now() - startMs) / 1000)} s)`;
  try {
    await scenario();
    print(`ok   ${title()}`);
    return true;
  } catch (error) {
    print(`FAIL ${title()}\n${inspect(error)}\n${rig.lastLines(namespace)}`);
    process.exitCode = 1;
    return false;
  }
}

/** The scenarios share a release until one of them fails. */
async function runOnThreeMembers(names: readonly string[], next: () => Setting): Promise<void> {
  let setting = next();
  let release: Release | undefined;
  for (const [name, scenario] of Object.entries(ON_THREE_MEMBERS)) {
    if (!names.includes(name)) continue;
    const isBeforeUpgrade = names.includes('upgrade') && ['install', 'upgrade'].includes(name);
    const image = { tag: isBeforeUpgrade ? TAGS.previous : TAGS.current };
    const current = setting;
    const hasPassed = await attempt(name, current, async () => {
      release ??= await Release.install(current, { image });
      await release.check(3);
      await scenario(release);
    });
    if (hasPassed) continue;
    await release?.[Symbol.asyncDispose]();
    [release, setting] = [undefined, next()];
  }
  await release?.[Symbol.asyncDispose]();
}

async function runInSandbox(options: Options): Promise<void> {
  const { scenarios, chart } = options;
  const unpack = (file = ''): Promise<Image> => unpackImage(resolve(file), newFolder());
  const current = await unpack(options.image);
  const previous = options['previous-image'];
  const log = (line: string): void => {
    if (options.verbose === true) print(`     ${new Date().toISOString().slice(11, 19)} ${line}`);
  };
  await using rig = await Rig.start({ log });
  rig.images.set(`localhost/etcd:${TAGS.current}`, current);
  rig.images.set(
    `localhost/etcd:${TAGS.previous}`,
    previous === undefined ? current : await unpack(previous),
  );
  let namespaces = 0;
  const next = (mode: string): Setting => {
    return { rig, chart, namespace: `${mode}-${++namespaces}`, isSecure: mode === 'secure' };
  };
  for (const mode of options.modes) {
    await runOnThreeMembers(scenarios, () => next(mode));
    for (const [name, scenario] of Object.entries(ON_OWN_RELEASE)) {
      if (!scenarios.includes(name)) continue;
      const setting = next(mode);
      await attempt(name, setting, () => scenario(setting, options.sizes));
    }
  }
  if (!scenarios.includes('manifest')) return;
  const setting = next('tls');
  const manifest = join(options.released, 'deploy', 'kubernetes.yaml');
  const image = withDaemonOf(options.released, current, newFolder());
  await attempt('manifest', setting, () => applyOverRelease(setting, { manifest, image }, current));
}

export async function main(args: readonly string[]): Promise<void> {
  const options = parse(args);
  if (!isInSandbox()) await enterSandbox([...args, ...(await pack(options))]);
  await runInSandbox(options);
}
