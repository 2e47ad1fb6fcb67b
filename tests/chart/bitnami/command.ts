/** Takes over releases of Bitnami's chart on the rig. It prints one line for each, and exits with 1 if one has failed. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { inspect, parseArgs } from 'node:util';
import { etcdFolder, ROOT } from '@kv/harness';
import { packImage, unpackImage } from '../rig/images.js';
import { Rig } from '../rig/rig.js';
import { enterSandbox, isInSandbox } from '../rig/sandbox.js';
import { IMAGE, imageOf } from './layout.js';
import { OUR_TAG, takeOver } from './takeover.js';

const USAGE = `Usage: node tests/chart/bitnami/main.ts [OPTION...]

  --charts=8,12     The layouts. Chart 8 is a release of its own, without TLS. Chart 12 is a subchart, with TLS.
  --etcd-8=FOLDER   etcd and etcdctl for chart 8. Default: $REF/v3.5.17.
  --etcd-12=FOLDER  The same for chart 12. Default: $REF/v3.6.5.
  --chart-8=FILE    Bitnami's own chart 8, in place of our imitation of its objects.
  --chart-12=FILE   The same for chart 12.
  --swap            Make chart 8 the subchart with TLS, and chart 12 the release of its own.
  --short           Stop after the takeover, and do not go on to autopilot and a repair.
  --image=FILE      The image to test. Default: it is packed from the built workspace.
  --verbose         Print what happens to each pod.
`;

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const newFolder = (): string => mkdtempSync(join(tmpdir(), 'kv-bitnami-'));

function parse(args: readonly string[]) {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean', default: false }] as const;
  const { values } = parseArgs({
    args,
    options: {
      charts: { ...text, default: '8,12' },
      'etcd-8': { ...text, default: etcdFolder('3.5.17') },
      'etcd-12': { ...text, default: etcdFolder('3.6.5') },
      ...{ 'chart-8': text, 'chart-12': text, image: text },
      ...{ swap: flag, short: flag, verbose: flag, help: flag },
    },
  });
  const asked = values.charts.split(',');
  const versions = ([8, 12] as const).filter((version) => asked.includes(String(version)));
  const hasPrograms = versions.every((each) => existsSync(join(values[`etcd-${each}`], 'etcdctl')));
  if (values.help || versions.length < asked.length || !hasPrograms) {
    process.stdout.write(USAGE);
    process.exit(values.help ? 0 : 2);
  }
  return { ...values, versions };
}

function packOurs(): Promise<string> {
  const folder = newFolder();
  process.on('exit', () => {
    rmSync(folder, { recursive: true, force: true });
  });
  return packImage(ROOT, folder);
}

export async function main(args: readonly string[]): Promise<void> {
  const options = parse(args);
  const image = options.image ?? (await packOurs());
  if (!isInSandbox()) await enterSandbox([...args, `--image=${image}`]);
  const log = (line: string): void => {
    if (options.verbose) print(`     ${new Date().toISOString().slice(11, 19)} ${line}`);
  };
  const ours = await unpackImage(resolve(image), newFolder());
  await using rig = await Rig.start({ log });
  rig.images.set(`localhost/etcd:${OUR_TAG}`, ours);
  for (const version of options.versions) {
    const namespace = `chart-${version}`;
    const isSubchart = (version === 12) !== options.swap;
    rig.images.set(IMAGE, await imageOf(rig.folder, options[`etcd-${version}`]));
    try {
      const report = await takeOver(rig, {
        ...{ version, namespace, isSubchart, hasTls: isSubchart },
        theirChart: options[`chart-${version}`],
        givesUpWayBack: !options.short,
      });
      print(`ok   ${namespace}: ${report}`);
    } catch (error) {
      print(`FAIL ${namespace}\n${inspect(error)}\n${rig.lastLines(namespace)}`);
      process.exitCode = 1;
    }
    await rig.kubectl(`--namespace=${namespace}`, 'delete', 'statefulset', '--all');
  }
}
