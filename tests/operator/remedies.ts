/**
 * Reads advice as an operator would: sentence by sentence, doing what a sentence says if its condition is true. The operator knows the
 * truth about the disks. A sentence that no row of these tables matches fails the seed, so new advice has to be added here.
 */
import type { Advice } from './advice.js';
import type { Machine } from './machine.js';
import {
  addByHand,
  addMember,
  freeSpace,
  keepHistoryOf,
  listMembersInFlags,
  mountVolume,
  recoverFromLoss,
  removeMember,
  replaceMember,
  restart,
  saveSnapshotBy,
} from './procedures.js';
import type { Site } from './site.js';

export interface Remedy {
  /** What the operator does. Advice that leads to the same words again and again is circular. */
  readonly name: string;
  run(): Promise<unknown>;
}

export interface Situation {
  readonly site: Site;
  readonly advice: Advice;
  /** The machines through which production accepts writes. */
  readonly serving: readonly Machine[];
}

/** A situation in which the advice is about one machine. */
type About = Situation & { readonly machine: Machine };

const isLost = ({ data }: Machine): boolean => data !== 'intact' && data !== 'unmounted';
/** Whether the member's last process has reported that it holds lost writes, or that it was rolled back. */
const isReported = ({ process }: Machine): boolean =>
  /this member (?:holds committed writes|has a data directory that was rolled back)/.test(
    process?.stderr ?? '',
  );
const about =
  <T>(read: (situation: About, match: RegExpExecArray) => T) =>
  (situation: Situation, match: RegExpExecArray): T | undefined => {
    const { machine } = situation.advice;
    return machine && read({ ...situation, machine }, match);
  };

type Row<T> = readonly [RegExp, (situation: Situation, match: RegExpExecArray) => T | undefined];

/** Each pattern matches the whole condition at the start of a sentence, after "if" or "only if". */
const CONDITIONS: readonly Row<boolean>[] = [
  // The operator has left the backup's other histories behind on purpose, by a restore or a forced start.
  [/^this cluster should have their data, /, () => false],
  [/^(?:its|the) data (?:is|are) lost, /, about(({ machine }) => isLost(machine))],
  [
    /^(?:it|this member) should have(?: data)?, /,
    about(({ machine }) => machine.data !== 'intact'),
  ],
  [/^it is new, /, about(({ machine }) => machine.data === 'intact')],
  [
    /^(?:a majority (?:is lost for good|has lost its data)|it was restored from a backup), /,
    ({ site }) => site.isMajorityLost,
  ],
  [/^all (?:members|of them) have lost their data, /, ({ site }) => site.voters.every(isLost)],
  [/^this (?:process is to be that member|member belongs to that cluster), /, () => true],
  [/^this is the only member and there is no recent backup, /, () => false],
  [/^this member has moved, /, () => false],
  [/^it is the only member, /, ({ site }) => site.voters.length === 1],
  [
    /^it is that of the majority, /,
    about(({ machine, serving }) => isLost(machine) && serving.length > 0),
  ],
  [
    /^that member has founded a cluster of its own, or is left over from before a restore, |^the member that differs has no data of this cluster, /,
    () => true,
  ],
  [/^that list lacks this member, /, about(({ site, machine }) => !site.memberOf(machine))],
  [
    /^so many voters are reported that the rest are no majority, /,
    ({ site, serving }) =>
      serving.length === 0 && 2 * site.voters.filter(isReported).length >= site.voters.length,
  ],
  [/^the cluster needs it for a quorum, /, ({ serving }) => serving.length === 0],
  [/^(?:it is right|it replaces that member), /, () => true],
  [
    /^(?:it was added by mistake|it has founded with other flags|this is the first start of the cluster|it has never run in this cluster|that is there|its machine is lost|the cluster refuses the repair|it is meant for another cluster|it never will|this machine reaches it by another address), /,
    () => false,
  ],
  [
    /^(?:it is running already|the repair takes long|it has just started|it has space|\S+ exists|the data directory has the folder \S+), /,
    () => true,
  ],
];

const start = (site: Site, machine: Machine): Remedy | undefined =>
  machine.isRunning
    ? undefined
    : { name: `start ${machine.label}`, run: () => restart(site, machine) };

function startThoseDown(
  { site }: Situation,
  isWanted: (machine: Machine) => boolean,
): Remedy | undefined {
  const down = site.fleet.filter((machine) => !machine.isRunning && isWanted(machine));
  if (down.length === 0) return undefined;
  return {
    name: `start ${down.map(({ label }) => label).join(' and ')}`,
    run: () => Promise.all(down.map((machine) => restart(site, machine))),
  };
}

/** A change of the membership needs a quorum. Without one, the operator looks for other advice. */
const withQuorum = (
  { serving }: Situation,
  name: string,
  run: () => Promise<unknown>,
): Remedy | undefined => (serving.length === 0 ? undefined : { name, run });

const replace = ({ site, machine, ...rest }: About): Remedy | undefined =>
  withQuorum({ site, ...rest }, `replace ${machine.label}`, () => replaceMember(site, machine));

/** Runs the `member remove` that the advice quotes, and goes on unless the member is still listed. */
function removeThen(
  situation: About,
  id: string,
  name: string,
  next: () => Promise<unknown>,
): Remedy | undefined {
  const { site, serving } = situation;
  return withQuorum(situation, `member remove, and ${name}`, async () => {
    const { code, stderr } = await site.shell(`${site.kvctl(serving)} member remove ${id}`);
    if (code !== 0) site.note(`member remove ${id}: ${stderr.trim().split('\n').at(-1) ?? ''}`);
    if (code === 0 || stderr.includes('member not found')) await next();
    else await site.elapse(3000);
  });
}

/** The operator heeds the warning of a withdrawn member that its data have to be saved before it is stopped. */
const mustSave = ({ fleet, snapshot }: Site): boolean =>
  fleet.some(({ isWithdrawn }) => isWithdrawn) &&
  !fleet.some(({ isUnreadable }) => isUnreadable) &&
  snapshot?.isRescue !== true;

/** Follows the statement that a restore is needed. */
function giveUp({ site }: Situation): Remedy | undefined {
  if (!site.isMajorityLost || mustSave(site)) return undefined;
  return { name: 'recover from the loss of a majority', run: () => recoverFromLoss(site) };
}

/** The first pattern that matches a sentence applies. Undefined means that there is nothing to do, or that it has been done. */
const INSTRUCTIONS: readonly Row<Remedy>[] = [
  [
    /run "kvctl member remove (\w+)" and "kvctl member add" with its peer URLs, then start it/,
    about((situation, [, id = '']) => {
      const { site, machine } = situation;
      return removeThen(situation, id, `add ${machine.label}`, () =>
        addByHand(site, machine, false),
      );
    }),
  ],
  [
    /run "kvctl member remove (\w+)" and start this member again/,
    about((situation, [, id = '']) => {
      const { site, machine } = situation;
      return removeThen(situation, id, `start ${machine.label}`, () => restart(site, machine));
    }),
  ],
  [
    /run "kvctl member remove (\w+)" against the other members, (?:move \S+ away, )?and start this member with --join/,
    about((situation, [, id = '']) => {
      const { site, machine } = situation;
      return removeThen(situation, id, `join ${machine.label}`, () => addMember(site, machine));
    }),
  ],
  [
    /run "kvctl member remove" and "kvctl member add" for/,
    about((situation) => {
      const { site, machine } = situation;
      return withQuorum(situation, `replace ${machine.label} by hand`, async () => {
        if (await removeMember(site, machine)) await addByHand(site, machine, false);
      });
    }),
  ],
  [
    /^to let it return, run "kvctl (member add [^"]+)" against the other members, and start it with the settings that the command prints/,
    about((situation, [, command = '']) => {
      const { site, machine, serving } = situation;
      return withQuorum(situation, `member add, and start ${machine.label}`, async () => {
        const { stdout } = await site.shell(`${site.kvctl(serving)} ${command}`);
        const list = /^ETCD_INITIAL_CLUSTER="(.*)"$/m.exec(stdout)?.[1];
        if (list === undefined) return site.elapse(3000);
        machine.clusterFlags = [`--initial-cluster=${list}`, '--initial-cluster-state=existing'];
        machine.changed('intact');
        return restart(site, machine);
      });
    }),
  ],
  [
    /^start it with --initial-cluster-state=existing/,
    about((situation) => {
      const { site, machine } = situation;
      return withQuorum(situation, `correct the state of ${machine.label}`, () => {
        listMembersInFlags(site, machine);
        return restart(site, machine);
      });
    }),
  ],
  [
    /^start it with the (?:name, peer URLs and token that the member|flags that it) had/,
    about(({ site, machine }) => ({
      name: `give ${machine.label} its former name`,
      run() {
        machine.rename(site.memberOf(machine)?.name ?? machine.label);
        return restart(site, machine);
      },
    })),
  ],
  [
    /^start every member of --initial-cluster, each with the same/,
    (situation) => {
      const { site } = situation;
      const flags = site.listFlags(site.fleet);
      const odd = site.fleet.filter(
        ({ hasLog, clusterFlags }) => !hasLog && clusterFlags.join() !== flags.join(),
      );
      const unify = async (): Promise<void> => {
        for (const machine of odd) machine.clusterFlags = flags;
        await Promise.all(odd.map((machine) => restart(site, machine)));
      };
      return (
        startThoseDown(situation, () => true) ??
        (odd.length === 0 ? undefined : { name: 'give all the same flags', run: unify })
      );
    },
  ],
  [
    /^Stop (?:it|this member), and copy its data directory to a safe place/,
    about(({ site, machine }) => {
      if (!machine.isRunning) return undefined;
      return {
        name: `stop ${machine.label}, and save its data`,
        async run() {
          await machine.stop();
          await machine.copyData(site.newPath('saved'));
          site.count('event: a holder of lost writes is reported');
        },
      };
    }),
  ],
  [
    /^run "kvctl member add" for it first/,
    about((situation) => {
      const { site, machine } = situation;
      return withQuorum(situation, `add ${machine.label}`, () => addByHand(site, machine, false));
    }),
  ],
  [
    /^choose one of the copies, and restore all members from it/,
    about(({ site, machine }) => ({
      name: `keep the history of ${machine.label}`,
      run: () => keepHistoryOf(site, machine),
    })),
  ],
  [
    /^Once you have a copy of its data directory, remove it/,
    about((situation) => {
      const { site, machine } = situation;
      return withQuorum(
        situation,
        `save the data of ${machine.label}, and replace it`,
        async () => {
          await machine.copyData(site.newPath('saved'));
          await replaceMember(site, machine);
        },
      );
    }),
  ],
  [
    /(?:remove (?:it|this member, stop it)|^Stop it),? and add a new (?:member|one)|rebuild this member from the others|replace the member/i,
    about(replace),
  ],
  [
    /^replace it(?: with "kvctl member remove"|$)/,
    (situation) => {
      const { site } = situation;
      const machine = site.fleet.find((each) => each.isRunning && isLost(each));
      return machine && replace({ ...situation, machine });
    },
  ],
  [
    /^to let it return, move its data directory away, and follow "Add a member"/,
    about((situation) => {
      const { site, machine } = situation;
      return withQuorum(situation, `add ${machine.label}`, () => addMember(site, machine));
    }),
  ],
  [
    /^With --initial-cluster-state=existing, it must name exactly the members/,
    about((situation) => {
      const { site, machine } = situation;
      if (site.memberOf(machine) === undefined) return undefined;
      return withQuorum(situation, `correct the list of ${machine.label}`, () => {
        listMembersInFlags(site, machine);
        return restart(site, machine);
      });
    }),
  ],
  [
    /check --data-dir,? and that its disk is mounted/i,
    about((situation, { input }) => {
      const { site, machine } = situation;
      if (machine.data === 'unmounted')
        return {
          name: `mount the volume of ${machine.label}`,
          run: () => mountVolume(site, machine),
        };
      return input.includes('start the other members')
        ? startThoseDown(situation, (other) => other !== machine)
        : undefined;
    }),
  ],
  [
    /free some space|^check the (?:disk|free space) and the permissions|^Delete the folder member\/set-aside|^Enlarge (?:that|the) disk|on a disk with free space/i,
    about(({ site, machine }) => {
      if (!machine.isDiskFull) return start(site, machine);
      return {
        name: `free space on ${machine.label}`,
        run: async () => {
          freeSpace(machine);
          if (!machine.isRunning) await restart(site, machine);
        },
      };
    }),
  ],
  [
    /^Save a snapshot/,
    ({ site, advice: { command } }) =>
      !mustSave(site) || command === undefined
        ? undefined
        : { name: 'save a snapshot', run: () => saveSnapshotBy(site, command) },
  ],
  [
    /^Once you have it, or if it cannot be saved, follow "A data directory was deleted"/,
    (situation) => {
      if (mustSave(situation.site)) return undefined;
      return giveUp(situation) ?? startThoseDown(situation, (machine) => !isLost(machine));
    },
  ],
  [
    /^Then stop the members of the other one/,
    (situation) => {
      const { site } = situation;
      const others = site.fleet.filter((machine) => machine.isRunning && isLost(machine));
      if (others.length === 0) return undefined;
      const name = `stop ${others.map(({ label }) => label).join(' and ')}`;
      return { name, run: () => Promise.all(others.map((machine) => machine.stop())) };
    },
  ],
  [
    /"Resolve a fork"/,
    (situation) => {
      const { site } = situation;
      const others = site.fleet.filter(isLost);
      if (others.some(({ isRunning }) => isRunning)) return undefined;
      return giveUp(situation) ?? (others[0] && replace({ ...situation, machine: others[0] }));
    },
  ],
  [
    /"Recover from a lost quorum"|"Restore a cluster"|"When half of the stores are damaged"|restore (?:a|the) backup|restore each of them/i,
    giveUp,
  ],
  [
    /^Start it on its own data directory/,
    about(({ site, machine }) => (isLost(machine) ? undefined : start(site, machine))),
  ],
  [
    /^Start the member, or correct --endpoints|^Start it with (?:its usual command line|--initial-cluster-state=existing)|so start it if it has exited|^Check that it runs|^start that member; if it is running/,
    about(({ site, machine }) => start(site, machine)),
  ],
  [
    /^Start (?:the (?:members|voters) that are down,|member .*) on (?:their|its) own data director/,
    (situation) => startThoseDown(situation, (machine) => !isLost(machine)),
  ],
  [
    /^Start (?:those|the voters) that are down|, and start the members that are down|^the other members must be running|^(?:Otherwise )?start the other members|if that has exited, start it with its usual command line|^check that (?:the other members of --initial-cluster are running|those members run)/,
    (situation) => startThoseDown(situation, () => true),
  ],
  [
    /^Promote it, unless/,
    ({ site, advice: { command, machine } }) =>
      command === undefined
        ? undefined
        : { name: `promote ${machine?.label ?? 'the learner'}`, run: () => site.shell(command) },
  ],
];

/** Sentences that explain, warn or ask for patience, and those that leave the remedy to a more specific finding. */
const REMARKS: readonly RegExp[] = [
  /^(?:Wait until|Until then,|Until the file is saved,|Do not |do not |Keep a copy|keep a copy of the data directory before|Check its disk$|Check --data-dir$)/,
  /^A removed member cannot rejoin|^It has forgotten votes|^A member that has had no leader since/,
  /^With --autopilot(?: on all members)?, a (?:cluster repairs|member that has lost)|^Autopilot repairs the member/,
  /^(?:its|that member's) log says what|^Look in its log|^you may delete it|^wait for it to catch up/,
  /^Bring the failed voters back|[gG]row (?:the cluster|it) to three voters|^For each, add a learner|^first start or add other voters/,
  /^this cluster continues them|^`kvutl snapshot list` shows them/,
  /^this member has no data|^a repair needs a quorum|^To found a new cluster instead|^To keep serving the data of this second founding|^The cause may also be/,
  /^Clients that use these endpoints|^Correct --endpoints, or the --data-dir|^--initial-cluster must name this member/,
  /^a learner that is joining frees its place|^--join adds the member itself|^A member with --join needs only|^A member that cannot be repaired exits|^It has been removed/,
  /^Nothing repairs it|^Then run kvctl doctor again|^"Save writes that the cluster has lost" in the manual|^[`"]?kvctl salvage|^To found a new, empty cluster instead/,
  /^Wait, and leave|^It continues by itself|^Leave the member running|^Its own report|^The findings about|^First save the data|^Wait for autopilot/,
  /^"kvctl doctor" shows what|^To see what it waits for|^A running member reports|^It runs, and the leader|^The other members have a quorum/,
  /^etcd does not respond until|^Two clusters were founded|^Find out which one holds|^Once you have that, follow the finding/,
  /^Move the leadership to|^Writes pause briefly|^Check that the leader can write to the target|^Until that is fixed, take backups/,
  // The operator frees the disk anyway, as the sentence after these advises.
  /^Run `?kvctl defrag`? on this member|^The rest of this advice applies/,
  // The operator verifies the backup with its key at the end of a seed.
  /^Run `?kvutl snapshot verify --identity/,
  /^Keep that directory if|^remove it once the cluster runs|^With it, a member that has lost its data/,
  /^compare the flags with|^Too many stores are damaged|^Remove no member|^The cluster is repairing|^It holds the damaged data/,
  /^the two members were bootstrapped with different|^look for "rejected connection/,
  /^there is no leader: more than half|^members need release|^start them with release|^only the leader writes it|^the target is slow/,
  /^Look in the logs of both sides|^a lack of CPU time|^check its inodes/,
  /^The alarm came with a restored backup|^The data may be those of the damaged member|^Every member has room/,
  /^this member (?:was restored|began with an empty store|started)/,
];

/** Returns the remedies that the advice calls for in this situation, in its order. Adds what it cannot read to `site.misunderstood`. */
export function remediesOf(situation: Situation): readonly Remedy[] {
  const { site, advice } = situation;
  const remedies: Remedy[] = [];
  let held = true;
  for (const sentence of advice.text.replace(/\.$/, '').split(/\. +/)) {
    let instruction = sentence;
    if (sentence.startsWith('Otherwise ') && held) continue;
    const [opening] = /^(?:only )?if /i.exec(sentence) ?? [];
    if (opening !== undefined) {
      const condition = lookUp(CONDITIONS, sentence.slice(opening.length), situation);
      if (condition === undefined) site.misunderstood.set(sentence, advice.source);
      held = condition?.value === true;
      if (condition === undefined || !held) continue;
      instruction = sentence.slice(opening.length + condition.length);
    }
    const found = lookUp(INSTRUCTIONS, instruction, situation);
    if (found?.value !== undefined) remedies.push(found.value);
    if (found === undefined && !REMARKS.some((remark) => matchOf(remark, instruction) !== null)) {
      site.misunderstood.set(sentence, advice.source);
    }
  }
  return remedies;
}

/** Ignores case, because `doctor` repeats the hints of the log with a capital letter. */
const matchOf = (pattern: RegExp, text: string): RegExpExecArray | null =>
  new RegExp(pattern, 'i').exec(text);

function lookUp<T>(
  rows: readonly Row<T>[],
  text: string,
  situation: Situation,
): { readonly value: T | undefined; readonly length: number } | undefined {
  for (const [pattern, read] of rows) {
    const match = matchOf(pattern, text);
    if (match !== null) return { value: read(situation, match), length: match[0].length };
  }
  return undefined;
}
