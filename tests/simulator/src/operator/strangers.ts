/**
 * Runs members of another cluster at the addresses of dead members, and checks that none of them takes a place. A stranger has a machine of
 * its own, so that no client, fault or checker mistakes it for the member whose address it has.
 */
import { foundingMemberId, noPeers, type MemberConfig } from '@kv/member';
import type { Chance } from '../chance.js';
import { Machine, peerUrlOf, type Process } from '../machine.js';
import { QUIET } from '../pace.js';
import type { Network } from '../network.js';
import type { Timeline } from '../timeline.js';
import { Violation } from '../violation.js';

const NAME = 'staging';

export interface StrangersParts {
  readonly timeline: Timeline;
  readonly chance: Chance;
  readonly network: Network;
  readonly note: (text: string) => void;
}

export class Strangers {
  readonly #parts: StrangersParts;
  /** For each machine of the cluster, the stranger that has its address now. */
  readonly #present = new Map<Machine, Machine>();
  /** Every process that a stranger has run. */
  readonly #processes: Process[] = [];

  constructor(parts: StrangersParts) {
    this.#parts = parts;
  }

  isAt(machine: Machine): boolean {
    return this.#present.has(machine);
  }

  /** Starts a stranger at the address of a machine that runs no process. */
  arrive(machine: Machine): void {
    const { timeline, chance, network, note } = this.#parts;
    const config = this.#configAt(machine);
    const ownId = foundingMemberId([peerUrlOf(machine.index)], NAME);
    const stranger: Machine = new Machine({
      index: machine.index,
      name: `stranger-at-${machine.name}`,
      timeline,
      chance: chance.fork(),
      clockRate: 1,
      pace: QUIET,
      isOlder: false,
      config,
      commitBatchesMax: 1,
      sabotage: undefined,
      openStore: undefined,
      listener: {
        note,
        logged: () => undefined,
        gone: () => undefined,
        ended: (_, error) => {
          stranger.kill(error.message);
        },
      },
      // Members of different clusters refuse each other's Raft connections.
      transport: () => ({
        ...noPeers,
        start: ({ memberId }) => {
          if (memberId !== ownId) this.#fail(`${stranger.name} runs as a member`);
        },
      }),
      bootstrap: (process) => {
        this.#processes.push(process);
        return network.bootstrap(process);
      },
      toJoin: () => [],
      witness: () => ({ applied: () => undefined }),
    });
    this.#present.set(machine, stranger);
    stranger.start();
  }

  /** Starts the strangers that have exited, as a service manager would. */
  restart(): void {
    for (const stranger of this.#present.values()) stranger.start();
  }

  leave(machine: Machine): void {
    this.#present.get(machine)?.kill('it is shut down');
    this.#present.delete(machine);
  }

  /** Call it for each repair that the log records. A repair for a stranger would remove the ID of the place's owner. */
  checkGrant(ticket: string): void {
    const asker = this.#processes.find(({ earlyTexts }) =>
      [...earlyTexts.values()].includes(ticket),
    );
    if (asker !== undefined) this.#fail(`${asker.machine.name} is granted a repair`);
  }

  #configAt({ index, config }: Machine): Partial<MemberConfig> {
    const { chance } = this.#parts;
    const own = { name: NAME, peerUrls: [peerUrlOf(index)] };
    const others = [1, 2].map((n) => ({
      name: `${NAME}${n}`,
      peerUrls: [`http://${NAME}${n}:2380`],
    }));
    return {
      ...config,
      name: NAME,
      initialClusterToken: NAME,
      initialClusterState: chance.happens(0.8) ? 'new' : 'existing',
      initialCluster: chance.happens(0.7) ? [own] : [own, ...others],
    };
  }

  #fail(text: string): void {
    this.#parts.timeline.fail(new Violation('correctness', 'membership', text));
  }
}
