/** `lease`: grants, renews, inspects and revokes leases. */
import { parseInt64, type ByteString } from '@kv/cli';
import { keepAliveMessages, renewOnce } from '@kv/client/lease-messages';
import { LeaseGrantRequest, LeaseTimeToLiveRequest, leaseService } from '@kv/proto/lease';
import type { CommandContext } from '../context.js';
import { ExitCode } from '../exit.js';
import { leaseHex } from '../print/rows.js';
import { ask, idArgument, numberArgument, oneArgument, orFail } from './shared/calls.js';

/** `lease grant`: makes a lease. */
export async function grant(context: CommandContext): Promise<ExitCode> {
  const text = oneArgument(context.args, 'lease grant command needs TTL argument');
  const TTL = numberArgument(
    () => parseInt64(text, 10),
    (reason) => `bad TTL (${reason})`,
  );
  const request = LeaseGrantRequest.create({ TTL });
  const session = await context.open();
  const failure = (reason: ByteString): ByteString => `failed to grant lease (${reason})`;
  session.printer.leaseGrant(await ask(session, leaseService.leaseGrant, request, failure));
  return ExitCode.success;
}

/** `lease revoke`: ends a lease and deletes its keys. */
export async function revoke(context: CommandContext): Promise<ExitCode> {
  const text = oneArgument(context.args, 'lease revoke command needs 1 argument');
  const ID = parseLeaseId(text);
  const session = await context.open();
  const failure = (reason: ByteString): ByteString => `failed to revoke lease (${reason})`;
  session.printer.leaseRevoke(ID, await ask(session, leaseService.leaseRevoke, { ID }, failure));
  return ExitCode.success;
}

/** `lease timetolive`: the remaining time of a lease. */
export async function timetolive(context: CommandContext): Promise<ExitCode> {
  const text = oneArgument(context.args, 'lease timetolive command needs lease ID as argument');
  const keys = context.flags.bool('keys');
  // etcdctl makes its client first; a bad option is then reported before a bad ID.
  const { client, printer } = await context.open();
  const request = LeaseTimeToLiveRequest.create({ ID: parseLeaseId(text), keys });
  const call = client.call(leaseService.leaseTimeToLive, request);
  printer.leaseTimeToLive(await orFail(call, ExitCode.badConnection), keys);
  return ExitCode.success;
}

/** `lease list`: every lease that is alive. */
export async function list(context: CommandContext): Promise<ExitCode> {
  const { client, printer } = await context.open();
  printer.leaseList(
    await orFail(client.call(leaseService.leaseLeases, {}), ExitCode.badConnection),
  );
  return ExitCode.success;
}

/** `lease keep-alive`: renews a lease once, or until it is gone. */
export async function keepAlive(context: CommandContext): Promise<ExitCode> {
  const text = oneArgument(context.args, 'lease keep-alive command needs lease ID as argument');
  const id = parseLeaseId(text);
  const { client, printer } = await context.open();
  if (context.flags.bool('once')) {
    printer.leaseKeepAlive(await orFail(renewOnce(client, id), ExitCode.badConnection));
    return ExitCode.success;
  }
  const renewals = async (): Promise<void> => {
    for await (const answer of keepAliveMessages(client, id)) printer.leaseKeepAlive(answer);
  };
  await orFail(renewals(), ExitCode.badConnection);
  if (printer.format === 'simple') {
    context.io.stdout(`lease ${leaseHex(id)} expired or revoked.\n`);
  }
  return ExitCode.success;
}

const parseLeaseId = (text: ByteString): bigint => idArgument(text, parseInt64, 'lease ID arg');
