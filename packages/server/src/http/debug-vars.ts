/**
 * `/debug/vars`: the variables that etcd publishes through Go's expvar. Node's memory statistics appear under Go's
 * field names, because scripts read those.
 */
import { hexOf } from '@kv/base';
import type { Member } from '@kv/member';
import { withoutSecrets } from '../config/secrets.js';
import { onlyGet } from './answers.js';
import type { HttpHandler } from './exchange.js';
import { descriptorsMax } from './process-metrics.js';

export type RaftStatusSource = Pick<Member, 'raftStatus'>;

function raftStatus(source: RaftStatusSource): unknown {
  const { id, term, vote, commit, leader, role, applied, progress, transferee } =
    source.raftStatus();
  const members = [...progress].map(([member, { match, next, state }]) => [
    hexOf(member),
    { match, next, state: `State${capitalized(state)}` },
  ]);
  return {
    id: hexOf(id),
    term,
    vote: hexOf(vote),
    commit,
    lead: hexOf(leader),
    raftState: `State${capitalized(role)}`,
    applied,
    progress: Object.fromEntries(members) as unknown,
    leadtransferee: hexOf(transferee),
  };
}

const capitalized = (word: string): string => `${word.charAt(0).toUpperCase()}${word.slice(1)}`;

function memory(): Readonly<Record<string, number>> {
  const { heapTotal, heapUsed, external, rss } = process.memoryUsage();
  return {
    Alloc: heapUsed + external,
    HeapAlloc: heapUsed,
    HeapSys: heapTotal,
    HeapInuse: heapUsed,
    HeapIdle: heapTotal - heapUsed,
    Sys: rss,
  };
}

export function debugVars(source: RaftStatusSource): HttpHandler {
  return onlyGet((_, reply) => {
    const variables = {
      cmdline: withoutSecrets(process.argv.slice(1)),
      file_descriptor_limit: descriptorsMax() ?? 0,
      memstats: memory(),
      'raft.status': raftStatus(source),
    };
    const lines = Object.entries(variables).map(
      ([name, value]) => `${JSON.stringify(name)}: ${JSON.stringify(value)}`,
    );
    reply.start(200, { 'Content-Type': 'application/json; charset=utf-8' });
    reply.end(`{\n${lines.join(',\n')}\n}\n`);
  });
}
