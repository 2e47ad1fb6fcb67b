/** One round of the suite `control-plane` on one side: the start, rollouts, idling, and a restart of the API server. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Cluster } from '@kv/harness';
import {
  checkAgreement,
  compact,
  ControlPlane,
  deploy,
  revisionOf,
  type ControlPlaneOptions,
} from '@kv/harness/kubernetes';
import { anonymousBytesOf, familyAnonymousBytesOf, familyMicrosOf } from '../proc.js';

export interface Plan {
  readonly nodes: number;
  readonly pods: number;
  readonly idleSeconds: number;
  /** A phase goes on for this long after its work is done, so that what a member defers counts too. */
  readonly tailSeconds: number;
  /** The rollouts between the one on new members and the one on warm members. */
  readonly warmUpRollouts: number;
}

type Phase = 'deployment' | 'newRollout' | 'idle' | 'warmRollout' | 'restart';

interface Cost {
  /** The CPU time of all members and their child processes. */
  readonly cpuSeconds: number;
  readonly writes: number;
  readonly seconds: number;
}

/** Memory is that of the member with the most. */
export type Figures = Readonly<
  Record<
    | `${Phase | 'start'}CpuSeconds`
    | `${'newRollout' | 'idle' | 'warmRollout'}Writes`
    | `${'newRollout' | 'warmRollout' | 'restart'}Seconds`
    | `${'idle' | 'final' | 'finalOwn'}MiB`
    | 'failedStarts',
    number
  >
>;

const MEBIBYTE = 1024 * 1024;
const NAMESPACE = 'shop';
/** Members get this many times the tail to come to rest before idling or memory is measured. */
const TAILS_TO_REST = 3;

class Round {
  readonly #plane: ControlPlane;
  readonly #cluster: Cluster;
  readonly #plan: Plan;
  #version = 0;

  constructor(plane: ControlPlane, plan: Plan) {
    if (plane.cluster === undefined) throw new Error('the control plane has no members of its own');
    this.#plane = plane;
    this.#cluster = plane.cluster;
    this.#plan = plan;
  }

  async run(): Promise<Figures> {
    const { idleSeconds, tailSeconds, warmUpRollouts } = this.#plan;
    await this.#proveControllers();
    const startCpuSeconds = this.#cpuSeconds();
    const deployment = await this.#rollOut();
    const newRollout = await this.#rollOut();
    await delay(TAILS_TO_REST * tailSeconds * 1000);
    const idle = await this.#costOf(() => delay(idleSeconds * 1000), 0);
    const idleMiB = this.#mostMiB(familyAnonymousBytesOf);
    for (let n = 0; n < warmUpRollouts; n += 1) await this.#rollOut();
    const warmRollout = await this.#rollOut();
    const restart = await this.#costOf(async () => {
      await this.#plane.api.restart();
      await this.#proveControllers();
    });
    await delay(TAILS_TO_REST * tailSeconds * 1000);
    const finalMiB = this.#mostMiB(familyAnonymousBytesOf);
    const finalOwnMiB = this.#mostMiB(anonymousBytesOf);
    await checkAgreement(this.#cluster);
    this.#plane.check();
    return {
      startCpuSeconds,
      deploymentCpuSeconds: deployment.cpuSeconds,
      newRolloutCpuSeconds: newRollout.cpuSeconds,
      newRolloutWrites: newRollout.writes,
      newRolloutSeconds: newRollout.seconds,
      idleCpuSeconds: idle.cpuSeconds,
      idleWrites: idle.writes,
      warmRolloutCpuSeconds: warmRollout.cpuSeconds,
      warmRolloutWrites: warmRollout.writes,
      warmRolloutSeconds: warmRollout.seconds,
      restartCpuSeconds: restart.cpuSeconds,
      restartSeconds: restart.seconds,
      idleMiB,
      finalMiB,
      finalOwnMiB,
      failedStarts: this.#plane.api.failedStarts,
    };
  }

  /** A new pod runs only if the controller manager, the scheduler and the nodes all follow the API server. */
  #proveControllers(): Promise<void> {
    const version = ++this.#version;
    return deploy(this.#plane, { namespace: 'default', pods: 1, deployments: 1, version });
  }

  /** Like Kubernetes, this compacts the history before the latest period, so each rollout pays for the compaction of one. */
  #rollOut(): Promise<Cost> {
    return this.#costOf(async (revision) => {
      const version = ++this.#version;
      await deploy(this.#plane, { namespace: NAMESPACE, pods: this.#plan.pods, version });
      await compact(this.#cluster, revision);
    });
  }

  /** `work` receives the revision at which the phase begins. */
  async #costOf(
    work: (revision: number) => Promise<void>,
    tailSeconds = this.#plan.tailSeconds,
  ): Promise<Cost> {
    const revision = await revisionOf(this.#cluster);
    const [cpuBefore, startedMs] = [this.#cpuSeconds(), performance.now()];
    await work(revision);
    const seconds = (performance.now() - startedMs) / 1000;
    await delay(tailSeconds * 1000);
    const cpuSeconds = this.#cpuSeconds() - cpuBefore;
    return { cpuSeconds, seconds, writes: (await revisionOf(this.#cluster)) - revision };
  }

  #cpuSeconds(): number {
    return (
      this.#cluster.members.reduce((sum, { process }) => sum + familyMicrosOf(process.pid), 0) / 1e6
    );
  }

  #mostMiB(bytesOf: (pid: number) => number): number {
    return Math.max(...this.#cluster.members.map(({ process }) => bytesOf(process.pid))) / MEBIBYTE;
  }
}

/** Rejects unless every deployment has converged and the members agree at the end. */
export async function runRound(
  plan: Plan,
  side: Pick<ControlPlaneOptions, 'ports' | 'program' | 'memberFlags' | 'recipe'>,
): Promise<Figures> {
  // The API server's own compaction would fall into a different phase in every round.
  const apiServerFlags = ['--etcd-compaction-interval=0'];
  await using plane = await ControlPlane.start({
    ...side,
    nodes: plan.nodes,
    apiServerFlags,
  });
  return await new Round(plane, plan).run();
}
