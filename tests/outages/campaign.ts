/**
 * Runs application processes through a seeded series of faults in the cluster, the network, the certificates and the
 * processes themselves. Afterwards it reports the problems from which the applications have not recovered.
 */
import { Cluster, freePort, temporaryDirectory } from '@kv/harness';
import { pause } from '../chaos/clients.js';
import type { Random } from '../chaos/random.js';
import { ApplicationProcess } from './application-process.js';
import { Certificates } from './certificates.js';
import { LineProxy } from './line-proxy.js';

/** How long the applications may take to recover after the last fault. */
const RECOVERY_MS_MAX = 60_000;
const ASK_AGAIN_MS = 500;
const APPLICATION_NAMES = ['app-0', 'app-1'] as const;

interface Scene {
  readonly cluster: Cluster;
  readonly certificates: Certificates;
  readonly proxies: readonly LineProxy[];
  readonly applications: readonly ApplicationProcess[];
  readonly random: Random;
}

/** Starts a fault, and returns a function that ends it. */
type Fault = (scene: Scene) => Promise<() => unknown> | (() => unknown);

/** Chooses at random either one or all of the TCP proxies between the applications and the members. */
function proxiesOf({ proxies, random }: Scene): readonly LineProxy[] {
  return random.next() < 0.5 ? proxies : [random.pick(proxies)];
}

function hangUp(proxies: readonly LineProxy[]): void {
  for (const proxy of proxies) proxy.hangUp();
}

const faults: Readonly<Record<string, Fault>> = {
  'certificates renewed, the authorities before': ({ certificates, proxies }) => {
    certificates.renewMembers();
    certificates.trust('both');
    hangUp(proxies);
    return () => {
      certificates.trust('new');
      hangUp(proxies);
    };
  },
  'certificates renewed, the authorities too late': ({ certificates, proxies }) => {
    certificates.renewMembers();
    hangUp(proxies);
    return () => {
      certificates.trust('new');
    };
  },
  'member stands still': ({ cluster, random }) => {
    const member = random.pick(cluster.members);
    member.pause();
    return () => {
      member.resume();
    };
  },
  'application stands still': ({ applications, random }) => {
    const application = random.pick(applications);
    application.pause();
    return () => {
      application.resume();
    };
  },
  'member killed': async ({ cluster, random }) => {
    const member = random.pick(cluster.members);
    await member.kill();
    return () => {
      member.launch();
    };
  },
  'proxy stands still': (scene) => {
    const proxies = proxiesOf(scene);
    for (const proxy of proxies) proxy.stand();
    return () => {
      for (const proxy of proxies) proxy.forward();
    };
  },
  'proxy hangs up': (scene) => {
    for (const proxy of proxiesOf(scene)) proxy.hangUp();
    return () => undefined;
  },
  'proxy starts anew': async (scene) => {
    const proxies = proxiesOf(scene);
    await Promise.all(proxies.map((proxy) => proxy.stop()));
    return () => Promise.all(proxies.map((proxy) => proxy.start()));
  },
};

/** Yields the names of all faults endlessly, in a new random order in each cycle. */
function* shuffled(random: Random): Generator<string, never, undefined> {
  for (;;) {
    const left = Object.keys(faults);
    while (left.length > 0) yield left.splice(random.between(0, left.length - 1), 1)[0] ?? '';
  }
}

export interface Campaign {
  /** No new fault starts once `seconds` have passed or `faultCount` faults have occurred. */
  readonly seconds: number;
  readonly faultCount: number;
  /** The TTL of the applications' leases. A fault lasts between a fifth of the TTL and twice the TTL. */
  readonly ttlSeconds: number;
  readonly random: Random;
  readonly tell: (line: string) => void;
}

/** Runs the campaign, and resolves with the problems that remain at its end. */
export async function outlive(campaign: Campaign): Promise<readonly string[]> {
  const { seconds, faultCount, ttlSeconds, random, tell } = campaign;
  using directory = temporaryDirectory();
  const certificates = new Certificates(directory.path);
  await using cluster = await Cluster.start({
    members: certificates.members.map((tls) => ({ tls })),
    warmsUp: true,
  });
  await using resources = new AsyncDisposableStack();
  const proxies: LineProxy[] = [];
  for (const { clientUrl } of cluster.members) {
    const proxy = new LineProxy(await freePort(), Number(new URL(clientUrl).port));
    await proxy.start();
    resources.defer(() => proxy.stop());
    proxies.push(proxy);
  }
  const ports = proxies.map(({ port }) => port);
  const applications = APPLICATION_NAMES.map((name) =>
    resources.use(new ApplicationProcess(name, ttlSeconds, certificates.bundleFile, ports)),
  );
  // Wait until the applications work. One that meets a fault before it has ever connected is allowed to give up.
  const atFirst = await complaintsOf(applications);
  if (atFirst.length > 0) return ['before any fault:', ...atFirst];
  const startMs = performance.now();
  const elapsedSeconds = (): number => (performance.now() - startMs) / 1_000;
  let count = 0;
  for (const name of shuffled(random)) {
    if (elapsedSeconds() >= seconds || count === faultCount) break;
    count += 1;
    const isLong = random.next() < 0.5;
    const lastsMs = ttlSeconds * (isLong ? random.between(1_200, 2_000) : random.between(200, 800));
    tell(`${elapsedSeconds().toFixed(1)} s: ${name}, for ${(lastsMs / 1_000).toFixed(1)} s`);
    const end = await faults[name]?.({ cluster, certificates, proxies, applications, random });
    await pause(lastsMs);
    await end?.();
    await pause(random.between(0, ttlSeconds * 500));
  }
  tell(`${elapsedSeconds().toFixed(1)} s: no more faults`);
  const complaints = await complaintsOf(applications);
  tell(`${elapsedSeconds().toFixed(1)} s: ${complaints.length === 0 ? 'all works' : 'FAILED'}`);
  return [...complaints, ...((await applications[0]?.lockViolations()) ?? [])];
}

/** Resolves with an empty list as soon as every application is healthy, or with their problems when the time is up. */
async function complaintsOf(
  applications: readonly ApplicationProcess[],
): Promise<readonly string[]> {
  const untilMs = performance.now() + RECOVERY_MS_MAX;
  const asked = applications.map(async (application) => {
    for (;;) {
      const complaints = await application.complaints(applications.length);
      if (complaints.length === 0 || performance.now() > untilMs) return complaints;
      await pause(ASK_AGAIN_MS);
    }
  });
  return (await Promise.all(asked)).flat();
}
