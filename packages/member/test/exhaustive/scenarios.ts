/** The clusters that the exhaustive check starts from, and the flags of their processes. */
import { entryOf, flagsOf } from '../../dist/autopilot/founding-and-repair/member-io/flags.js';
import type { Flags } from '../../dist/autopilot/founding-and-repair/member-machine/types.js';
import { INITIAL_CLUSTER_STATE } from '../../dist/autopilot/founding-and-repair/cluster-machine/machine.js';
import { digestOfToken } from '../../dist/autopilot/founding-and-repair/protocol.js';
import { defaultMemberConfig, type MemberConfig } from '../../dist/ports/member-config.js';
import { NO_REPAIRS } from '../../dist/requests/features/repair.js';
import { foundingOf } from '../../dist/startup/founding.js';
import { addedMemberId } from '../../dist/startup/identity.js';
import { ADDRESSES, clientUrlOf, EMPTY_DISK, urlOf } from './world.ts';
import type { Replicated, Role, Slot, World } from './world.ts';

export interface Setting {
  readonly name: string;
  /** With `join`, the first member lists only itself, as with kubeadm, and the others have `--join`. With `grown`, it has founded the cluster alone, and now all list all. */
  readonly formed: 'list' | 'join' | 'grown';
  /** Whether the founders also have `--join` and `--instance-id`, as in the Helm chart. */
  readonly resizes: boolean;
  readonly hasInitialState: boolean;
  readonly isRunning: boolean;
  readonly autopilot: boolean;
  /** The addresses that have `--strict-founding=false`, and keep it. */
  readonly notStrict: readonly number[];
  readonly hasBackup: boolean;
  readonly hasFreeDelays: boolean;
  /** Whether the search goes on after a second founding, which is a known gap, to check the guard that ends it. */
  readonly checksGuard: boolean;
}

const USUAL = {
  isRunning: true,
  autopilot: true,
  notStrict: [],
  hasBackup: false,
  hasFreeDelays: false,
  checksGuard: false,
  resizes: false,
  hasInitialState: false,
};
const DEFAULT_FLAGS = { ...USUAL, autopilot: false };
const CHART = { ...USUAL, hasBackup: true, resizes: true };

export const SETTINGS: readonly Setting[] = [
  { ...DEFAULT_FLAGS, name: 'defaults', formed: 'list' },
  { ...DEFAULT_FLAGS, name: 'founding', formed: 'list', isRunning: false },
  {
    ...DEFAULT_FLAGS,
    name: 'slow-founding',
    formed: 'list',
    isRunning: false,
    hasFreeDelays: true,
  },
  { ...DEFAULT_FLAGS, name: 'late-founder', formed: 'list', isRunning: false, notStrict: [0, 1] },
  { ...DEFAULT_FLAGS, name: 'lone-founder', formed: 'join', isRunning: false, checksGuard: true },
  { ...USUAL, name: 'list', formed: 'list', hasBackup: true },
  { ...USUAL, name: 'join', formed: 'join', hasBackup: true },
  { ...USUAL, name: 'not-strict', formed: 'list', notStrict: ADDRESSES },
  { ...USUAL, name: 'autopilot-founding', formed: 'list', isRunning: false },
  { ...CHART, name: 'shrinking', formed: 'list', hasInitialState: true },
  { ...CHART, name: 'growing', formed: 'grown' },
  {
    ...CHART,
    name: 'restoring',
    formed: 'list',
    hasInitialState: true,
    hasBackup: false,
    isRunning: false,
  },
];

const TOKEN = 'production';
const nameOf = (at: number): string => `m${at}`;

export interface Program {
  readonly config: MemberConfig;
  readonly flags: Flags;
}

export class Scenario {
  readonly setting: Setting;
  readonly start: World;
  readonly #programs = new Map<string, Program>();

  constructor(setting: Setting) {
    this.setting = setting;
    this.start = this.#begin();
  }

  programOf(at: number, role: Role): Program {
    const program = this.#programs.get(`${at} ${role}`) ?? this.#configure(at, role);
    this.#programs.set(`${at} ${role}`, program);
    return program;
  }

  /** The replicated state with which a founder begins. */
  founded(at: number, role: Role): Replicated {
    const { clusterId, founders: members } = foundingOf(this.programOf(at, role).config);
    return { clusterId, members, removed: [], isRepairOn: false, repairs: NO_REPAIRS };
  }

  #configure(at: number, role: Role): Program {
    const { formed, autopilot, notStrict, hasBackup, resizes, hasInitialState } = this.setting;
    const name = role === 'otherName' ? 'staging' : nameOf(at);
    const peerUrls = [urlOf(at)];
    const isOwn = role === 'usual' || role === 'added';
    const listsAll = role === 'added' || (role === 'usual' && formed !== 'join');
    const config: MemberConfig = {
      ...defaultMemberConfig,
      ...{ name, autopilot, initialAdvertisePeerUrls: peerUrls },
      ...(notStrict.includes(at) && { strictFounding: false }),
      initialCluster: listsAll
        ? ADDRESSES.map((each) => ({ name: nameOf(each), peerUrls: [urlOf(each)] }))
        : [{ name, peerUrls }],
      initialClusterToken: isOwn ? TOKEN : 'staging',
      initialClusterState: role === 'added' ? 'existing' : 'new',
      // The clocks stand still, so this makes every silence long enough, which is the least safe case.
      electionTimeoutMs: 0,
    };
    const joins = role === 'usual' && (resizes || (formed === 'join' && at > 0));
    const elsewhere = role === 'otherJoin' ? ['http://staging'] : undefined;
    const entry = entryOf(
      // A process with `--join` alone has the state `existing`.
      role === 'otherJoin' || (joins && !resizes)
        ? { ...config, initialClusterState: 'existing' }
        : config,
      joins ? ADDRESSES.map(clientUrlOf) : elsewhere,
      { hasHost: true, hasInitialState: hasInitialState && isOwn },
    );
    const abilities = { hasHost: true, hasBackup: hasBackup && isOwn, canLogIn: false };
    return { config, flags: flagsOf(config, entry, abilities) };
  }

  #begin(): World {
    const { isRunning, autopilot, formed, resizes } = this.setting;
    const { config } = this.programOf(0, 'usual');
    const alone = foundingOf({ ...config, initialCluster: config.initialCluster.slice(0, 1) });
    const founded = {
      ...this.founded(0, 'usual'),
      ...(formed === 'grown' && { clusterId: alone.clusterId }),
    };
    const addresses = formed === 'grown' ? [0] : ADDRESSES;
    const leader = formed === 'grown' ? 0 : 1;
    if (!isRunning) {
      const slots = ADDRESSES.map((): Slot => ({ role: 'usual', disk: EMPTY_DISK, serial: 0 }));
      return { slots, raft: { committed: founded, used: [], granted: [] }, faults: [] };
    }
    const members = addresses.map((at) => {
      const peerUrls = [urlOf(at)];
      const founder = founded.members.find((member) => member.peerUrls[0] === urlOf(at));
      const id = founder?.id ?? addedMemberId(peerUrls, 0);
      return { id, peerUrls, name: nameOf(at), isLearner: false, clientUrls: [clientUrlOf(at)] };
    });
    const repairs = { ...NO_REPAIRS, clusterToken: digestOfToken(TOKEN) };
    const committed = { ...founded, members, isRepairOn: autopilot, repairs };
    const slots = ADDRESSES.map((at): Slot => {
      const id = members[at]?.id;
      if (id === undefined) return { role: 'usual', disk: EMPTY_DISK, serial: 0 };
      const peerUrls = addresses.filter((each) => each !== at).map(urlOf);
      const known = { clusterId: founded.clusterId, memberId: id, peerUrls };
      return {
        role: 'usual',
        disk: {
          ...EMPTY_DISK,
          log: { id, applied: committed },
          ...(autopilot && { known }),
          ...(resizes && { isSpent: true }),
        },
        process: { type: 'running', local: INITIAL_CLUSTER_STATE, isLeader: at === leader },
        serial: 0,
      };
    });
    const used = members.map(({ id }) => id);
    return { slots, raft: { committed, leader, used, granted: [] }, faults: [] };
  }
}
