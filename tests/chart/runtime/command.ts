/** Runs the image and the chart under containerd and a real kubelet. It prints one line for each step, and exits with 1 if one fails. */
import { copyFileSync, mkdirSync, mkdtempSync, realpathSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { inspect, parseArgs } from 'node:util';
import { ROOT, succeed, type SkipReason } from '@kv/harness';
import { kubernetesProgram, needKubelet } from '@kv/harness/kubernetes';
import { HELM, packChart } from '../rig/helm.js';
import { packImage } from '../rig/images.js';
import { needRig, Rig } from '../rig/rig.js';
import { isInSandbox } from '../rig/sandbox.js';
import { unpackRuntime } from './containerd.js';
import { enterOwnRoot, namespaces, needContainment, runContained } from './containment.js';
import { RealKubelet } from './real-kubelet.js';
import { runSteps } from './steps.js';

const USAGE = `Usage: node tests/chart/runtime/main.ts [--image=FILE]

  --image=FILE  The image to test. Default: it is packed from the built workspace.
`;

const NAMESPACE = 'shop';
const PROGRAMS = [
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kubectl',
  'kubelet',
] as const;

export const needRuntime = (): SkipReason => needRig() ?? needKubelet() ?? needContainment();

const print = (line: string): void => void process.stdout.write(`${line}\n`);

/** Returns a temporary folder with the chart, the image and the runtime. */
async function pack(image: string | undefined): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'kv-runtime-'));
  process.on('exit', () => {
    rmSync(folder, { recursive: true, force: true });
  });
  renameSync(await packChart(folder), join(folder, 'chart.tgz'));
  if (image === undefined) renameSync(await packImage(ROOT, folder), join(folder, 'image.tar'));
  else copyFileSync(image, join(folder, 'image.tar'));
  mkdirSync(join(folder, 'runtime'));
  await unpackRuntime(join(folder, 'runtime'));
  return folder;
}

/** What an operator would look at after a failure. */
async function describe(rig: Rig): Promise<string> {
  const logs = ['logs', '--selector=app.kubernetes.io/name=etcd', '--prefix', '--tail=12'];
  const commands = [['get', 'nodes,pods,events'], logs, [...logs, '--previous']];
  const texts = commands.map((args) =>
    rig.kubectl(`--namespace=${NAMESPACE}`, ...args).catch(String),
  );
  const kubelet = await succeed('tail', ['--lines=20', join(rig.folder, 'kubelet.log')]);
  return [...(await Promise.all(texts)), kubelet].join('\n');
}

async function runInside(packed: string, outer: readonly string[]): Promise<void> {
  const runtime = join(packed, 'runtime');
  const programs = [process.execPath, HELM ?? '', ...PROGRAMS.map(kubernetesProgram)];
  const folders = programs.flatMap((file) => [dirname(file), dirname(realpathSync(file))]);
  enterOwnRoot(outer, [ROOT, packed, ...folders]);
  const ofRuntime = ['usr/bin', 'usr/sbin'].map((name) => join(runtime, name));
  process.env['PATH'] = [...ofRuntime, ...folders, '/usr/sbin', '/usr/bin'].join(delimiter);

  await using rig = await Rig.start({
    log: print,
    kubelet: (options) => new RealKubelet(options, runtime, join(packed, 'image.tar')),
  });
  const setting = { rig, chart: join(packed, 'chart.tgz'), namespace: NAMESPACE, isSecure: true };
  let startMs = performance.now();
  try {
    await runSteps(setting, (step) => {
      print(`ok   ${step} (${Math.round((performance.now() - startMs) / 1000)} s)`);
      startMs = performance.now();
    });
    const versions = "{.items[0].status.nodeInfo['kubeletVersion','containerRuntimeVersion']}";
    print(`The node ran ${await rig.kubectl('get', 'nodes', `--output=jsonpath=${versions}`)}.`);
  } catch (error) {
    print(`FAIL ${inspect(error)}\n${await describe(rig)}`);
    process.exitCode = 1;
  }
}

export async function main(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      image: { type: 'string' },
      help: { type: 'boolean' },
      // These two are set only for the sandbox.
      packed: { type: 'string', default: '' },
      outer: { type: 'string', default: '' },
    },
  });
  if (values.help === true) {
    process.stdout.write(USAGE);
  } else if (isInSandbox()) {
    await runInside(values.packed, values.outer.split(','));
  } else {
    const reason = needRuntime();
    if (reason !== undefined) throw new Error(`The check cannot run: ${reason}.`);
    await runContained([`--packed=${await pack(values.image)}`, `--outer=${namespaces().join()}`]);
  }
}
