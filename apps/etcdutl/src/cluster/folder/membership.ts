/**
 * `kvutl cluster add`, `replace` and `remove`. They change the membership from the workstation, so no member needs a credential of root.
 * Each changes the cluster before the folder, and can be repeated if it was interrupted in between.
 */
import type { Member } from '@kv/client';
import { failure, Hint } from '../../utility.js';
import {
  checkMembers,
  checkName,
  formatMember,
  parseMember,
  parseMove,
  urlsOf,
  isLoopback,
  type MemberAddress,
} from '../model/addresses.js';
import { memberNamed, reborn, type Description, type ListedMember } from '../model/description.js';
import { applicationEndpointsOf } from '../model/small-member.js';
import { removalRefusal, replacementRefusal } from '../plan/operations.js';
import { confirmedMembers, isAt, loadChecked } from './check.js';
import type { Draft } from './draft.js';
import { asRoot } from './keys.js';
import {
  aliasNotes,
  commandOf,
  doctorSteps,
  installSteps,
  sizeNotes,
  type Report,
} from './next-steps.js';
import { observeDirectly, requireAccepted } from './observe.js';
import { manifestOf, render } from './render.js';
import { revokeLeaving } from './revoke.js';

/** A member has no name in the cluster until it has started. */
const isPlaceOf = (member: MemberAddress, { name, peerUrls }: Member): boolean =>
  name === member.name || peerUrls.includes(urlsOf(member).peerUrl);

const describe = ({ name, peerUrls }: Member): string =>
  `${name || 'a member that has not started'} at ${peerUrls.join(',')}`;

const listNotes = (description: Description): Report => [
  '',
  `Give your applications the new endpoints: ${applicationEndpointsOf(description)}`,
  ...sizeNotes(description),
];

/** With --archive, `apply` upgrades every member that it is given, so the new one has to be named. */
const programSteps = (draft: Draft, { name, host }: MemberAddress): Report =>
  isLoopback(host)
    ? []
    : [
        `If its machine lacks the programs, first run \`${draft.command('apply', name, '--archive', 'FILE')}\`, which restarts no other member.`,
      ];

/** The others refuse the old member's revoked certificate, so they cannot tell it that it was removed. */
const formerMachineSteps = (draft: Draft, { name, host, sshHost }: ListedMember): Report => [
  `If the old machine returns, its member keeps running, but the others refuse it. Take the member and its keys off that machine with:`,
  commandOf(draft, 'uninstall', name, '--host', sshHost ?? host),
];

/** Makes `member` a learner, in place of `former`, and writes the folder. It checks for obstacles first, so that it does not remove a member in vain. Returns the names to install, or none if that is all. */
async function enrol(
  draft: Draft,
  description: Description,
  member: MemberAddress,
  former?: MemberAddress,
): Promise<readonly string[]> {
  const { members } = description;
  const { cluster } = draft.ports;
  const staying = members.filter(({ name }) => name !== member.name);
  const root = asRoot(draft, staying);
  const running = await confirmedMembers(draft, staying);
  const leaving = running.filter((each) => former !== undefined && isPlaceOf(former, each));
  for (const other of running.filter((each) => !leaving.includes(each))) {
    const removal = `\`kvctl member remove ${other.id.toString(16)}\``;
    if (isPlaceOf(member, other) && other.name !== '') {
      throw failure(
        `the cluster already has ${describe(other)}`,
        new Hint(`choose another name and address, or run ${removal}.`),
      );
    }
    if (!isPlaceOf(member, other) && other.isLearner) {
      const name = staying.find((each) => isAt(each, other))?.name;
      throw failure(
        `members join one at a time, and ${describe({ ...other, name: name ?? other.name })} is still a learner`,
        new Hint(
          name === undefined
            ? `this folder does not have that member. If it will never start, run ${removal}.`
            : `run \`${draft.command('apply')}\` first, and \`${draft.command('start', name)}\` if it is stopped. If it will never start, run \`${draft.command('remove', name)}\`.`,
        ),
      );
    }
  }
  const { peerUrl } = urlsOf(member);
  const others = running
    .filter((each) => !leaving.includes(each) && !isPlaceOf(member, each))
    .flatMap(({ id, name, peerUrls }) =>
      peerUrls.map((url) => `${name || id.toString(16)}=${url}`),
    );
  const list = [...others, `${member.name}=${peerUrl}`].sort().join(',');
  render(draft, { ...description, joining: { name: member.name, list } });
  // A dead voter counts towards the size of the majority, so it leaves first.
  for (const { id } of leaving) await cluster.remove(root, id);
  await cluster.addLearner(root, peerUrl);
  draft.write();
  // After a forced recovery, the folder still has members that the cluster lacks.
  const present = staying.filter((each) => running.some((other) => isPlaceOf(each, other)));
  return present.length === staying.length ? [] : [...present, member].map(({ name }) => name);
}

export async function add(draft: Draft, argument: string): Promise<Report> {
  const { newId, dir } = draft.ports;
  const member = { ...parseMember(argument), dataId: newId() };
  let { description } = await loadChecked(draft);
  const listed = description.members.find(({ name }) => name === member.name);
  if (listed === undefined) {
    description = { ...description, members: [...description.members, member] };
    checkMembers(description.members);
    await enrol(draft, description, member);
  } else {
    const isRepeated =
      formatMember(listed) === formatMember(member) &&
      (await confirmedMembers(draft, description.members)).some((each) => isPlaceOf(listed, each));
    if (!isRepeated) {
      throw failure(
        `${dir} already has ${formatMember(listed)}`,
        new Hint(`to bring it back or to move it, run \`${draft.command('replace', argument)}\`.`),
      );
    }
  }
  return [
    `${member.name} is added. It votes once it has started and caught up.`,
    ...installSteps(draft, description.members),
    ...programSteps(draft, member),
    ...doctorSteps(draft),
    ...listNotes(description),
  ];
}

/** `argument` is a name, or a name with a new address. */
export async function replace(draft: Draft, argument: string): Promise<Report> {
  const { newId } = draft.ports;
  const { description } = await loadChecked(draft);
  const address = argument.includes('=') ? parseMove(argument, description.members) : undefined;
  const former = memberNamed(description, address?.name ?? argument);
  const { name } = former;
  if (description.members.length === 1) {
    throw failure(
      `${name} is the only member, so no other has its data; use \`kvutl cluster restore\``,
    );
  }
  const member = reborn(former, address, newId());
  const revocation = revokeLeaving(draft, description, name);
  const next = {
    ...revocation.description,
    members: description.members.map((each) => (each === former ? member : each)),
  };
  checkMembers(next.members);
  const hasMoved = urlsOf(member).peerUrl !== urlsOf(former).peerUrl;
  requireAccepted(replacementRefusal(await observeDirectly(draft, description), name));
  const names = await enrol(draft, next, member, former);
  return [
    `${name} is replaced. The cluster refuses its old data, and has one voter fewer until the new ${name} has caught up.`,
    ...revocation.lines,
    ...aliasNotes(former, member),
    ...installSteps(
      draft,
      next.members.filter((each) => names.length === 0 || names.includes(each.name)),
      ...names,
      '--set-aside-data',
    ),
    ...(hasMoved ? programSteps(draft, member) : []),
    ...doctorSteps(draft),
    ...(member.host === former.host ? [] : formerMachineSteps(draft, former)),
    ...(applicationEndpointsOf(next) === applicationEndpointsOf(description)
      ? []
      : listNotes(next)),
  ];
}

export async function remove(draft: Draft, name: string): Promise<Report> {
  const { cluster } = draft.ports;
  checkName(name, 'member');
  const { description } = await loadChecked(draft);
  const next = {
    ...description,
    members: description.members.filter((each) => each.name !== name),
  };
  const revocation = revokeLeaving(draft, next, name);
  if (manifestOf(draft, name)?.isRemoved !== true) {
    const member = memberNamed(description, name);
    if (next.members.length === 0)
      throw failure(`${name} is the only member, and cannot be removed`);
    requireAccepted(removalRefusal(await observeDirectly(draft, description), name));
    const running = await confirmedMembers(draft, next.members);
    render(draft, { ...revocation.description, joining: undefined });
    const root = asRoot(draft, next.members);
    for (const each of running) {
      if (isPlaceOf(member, each)) await cluster.remove(root, each.id);
    }
    draft.write();
  }
  return [
    `${name} is removed, and exits by itself if it is running. Its machine still has its key and a copy of the data.`,
    ...revocation.lines,
    ...installSteps(draft, next.members),
    'Then take the unit, the settings and the keys off its machine:',
    commandOf(draft, 'uninstall', name),
    ...listNotes(next),
  ];
}
