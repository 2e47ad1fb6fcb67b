/** `kvutl cluster sync`: makes an outdated copy of the folder fit the running cluster. */
import type { Member } from '@kv/client';
import { failure, Hint } from '../../utility.js';
import {
  checkMembers,
  formatMember,
  parseMember,
  parseMove,
  type MemberAddress,
} from '../model/addresses.js';
import type { ListedMember } from '../model/description.js';
import { isAt, isOwnCluster, requireNoRestore, survey, unlistedUsers } from './check.js';
import type { Draft } from './draft.js';
import { asRoot, signerOf } from './keys.js';
import type { Report } from './next-steps.js';
import { descriptionOf, render } from './render.js';

export interface SyncOptions {
  /** Present addresses, to find the cluster or to give a member its aliases. */
  readonly members?: readonly string[];
  readonly token?: string | undefined;
}

function addressOf(member: Member, known: readonly MemberAddress[]): MemberAddress {
  const { id, name, clientUrls, peerUrls } = member;
  const found = known.find((each) => isAt(each, member) && [each.name, ''].includes(name));
  if (found !== undefined) return found;
  const [url] = clientUrls;
  if (url !== undefined) return parseMember(`${name}=${url.replace(/^\w+:\/\//, '')}`);
  throw failure(
    `the member at ${peerUrls.join(',')} has not started, so its name is unknown`,
    new Hint(`append it as NAME=HOST, or run \`kvctl member remove ${id.toString(16)}\`.`),
  );
}

export async function sync(draft: Draft, options: SyncOptions = {}): Promise<Report> {
  const { cluster, newId } = draft.ports;
  const given = (options.members ?? []).map((each) =>
    parseMove(each, descriptionOf(draft).members),
  );
  const found = await survey(draft, given);
  requireNoRestore(draft, found);
  if (found.views.length === 0) {
    throw failure(
      'no member responds to the credentials of this folder',
      new Hint(
        `if the members have moved, append one as NAME=HOST. If the certificates have expired, first run \`${draft.command('renew')}\`. If the CA was replaced, see "An outdated copy" in docs/reference/cluster-folder.md.`,
      ),
    );
  }
  const { description } = found;
  const known = [...given, ...description.members];
  const view = await cluster.members(asRoot(draft, known));
  const token = options.token ?? description.token;
  if (options.token === undefined && !(await isOwnCluster(description, view))) {
    throw failure(
      'the cluster may have been restored since this copy was made, so its token is unknown',
      new Hint(
        'add --token with the value of ETCD_INITIAL_CLUSTER_TOKEN in /etc/default/etcd on one of its machines.',
      ),
    );
  }
  const members = view.members
    .map((each): ListedMember => {
      // An address from the command line lacks the URLs and the settings that an adopted member has for itself.
      const former = description.members.find((own) => own.name === each.name && isAt(own, each));
      const address = { ...former, ...addressOf(each, known) };
      const listed = description.members.find((own) => formatMember(own) === formatMember(address));
      if (each.name === '')
        return { ...address, dataId: newId(), adoptsData: undefined, isEvicted: undefined };
      // Even a member at its old address may have been replaced since.
      return {
        ...address,
        dataId: listed?.dataId ?? newId(),
        adoptsData: true,
        isEvicted: undefined,
      };
    })
    .sort((a, b) => a.name.localeCompare(b.name, 'en'));
  const stray = given.map(formatMember).find((each) => !members.map(formatMember).includes(each));
  if (stray !== undefined) throw failure(`the cluster has no member ${stray}`);
  checkMembers(members);
  const restore = token === description.token ? description.restore : undefined;
  const next = {
    ...description,
    members,
    token,
    restore,
    etcdId: view.etcdId,
    joining: undefined,
    // The member list is the authority here, and may have been updated by hand since a move.
    moved: undefined,
    unknownUpToCa: signerOf(description),
  };
  await unlistedUsers(draft, { description: next, views: [view] });
  render(draft, next, { supersedesCopies: true });
  draft.write();
  return [
    `The folder has the cluster's members: ${members.map(formatMember).join(' ')}`,
    'Use only this copy from now on. The members keep running, and keep their data when you next install them.',
    `Settings, aliases and the backup's target and key are still those of this copy. First run \`${draft.command('apply', '--dry-run')}\`, which shows what it would take back, and correct that with \`${draft.command('set')}\`.`,
  ];
}
