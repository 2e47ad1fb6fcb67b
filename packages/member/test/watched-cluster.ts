/** A cluster in memory that records its members' findings and exits. */
import { join } from 'node:path';
import type { LogFields, Logger } from '@kv/base';
import { kvService } from '@kv/proto';
import { onTestFinished } from 'vitest';
import type { MemberConfig } from '../src/ports/member-config.js';
import { MemoryCluster, put, seededRandom, type MemoryMember } from '../src/testing/index.js';

export interface WatchedCluster {
  readonly cluster: MemoryCluster;
  readonly leader: MemoryMember;
  readonly followers: readonly MemoryMember[];
  readonly lines: readonly (LogFields & { readonly message: string })[];
  readonly exits: ReadonlyMap<MemoryMember, Error>;
  /** The distinct findings that were logged, each as the member's name and the kind. */
  readonly findings: () => readonly string[];
  /** Starts a member again, and watches it. A member that exits loses power, so only what it has synced is kept. */
  readonly start: (member: MemoryMember) => Promise<void>;
  readonly write: (via: MemoryMember, count: number) => Promise<void>;
}

export async function openWatched(
  size: number,
  config: Partial<MemberConfig> = {},
): Promise<WatchedCluster> {
  const lines: (LogFields & { readonly message: string })[] = [];
  const logger: Logger = {
    enabled: (level) => level !== 'debug',
    log: (_, message, fields) => void lines.push({ ...fields, message }),
  };
  const cluster = await MemoryCluster.open(size, config, 1, logger);
  onTestFinished(() => cluster.stop());
  const exits = new Map<MemoryMember, Error>();
  const names = new Map<unknown, string>();
  const watch = (member: MemoryMember): void => {
    const { name } = member.config;
    // A member that is restarted may have exited already, and then has no id to read.
    if (![...names.values()].includes(name)) names.set(MemoryCluster.idOf(member), name);
    exits.delete(member);
    void member.member.failed.then((error) => {
      exits.set(member, error);
      member.cutPower();
    });
  };
  cluster.members.forEach(watch);
  const leader = await cluster.leader();
  let written = 0;
  return {
    cluster,
    leader,
    followers: cluster.others(leader),
    lines,
    exits,
    findings: () => {
      const found = lines.filter((line) => line['evidence'] !== undefined);
      return [
        ...new Set(
          found.map((line) => `${names.get(line['member-id']) ?? ''} ${String(line['finding'])}`),
        ),
      ].sort();
    },
    start: async (member) => {
      await member.start();
      watch(member);
    },
    write: async (via, count) => {
      for (let n = 0; n < count; n++) {
        via.begin(kvService.put, kvService.put.request.encode(put(`k${written++}`, 'value')));
      }
      // The followers learn of the commit a little later.
      await cluster.clock.advance(10);
    },
  };
}

const FOLDERS = ['/data/member', '/data/member/wal', '/data/member/snap'];

/** Copies what the member has stored, and returns a function that puts the copy back while the member is down. */
export function copyOf(member: MemoryMember): () => void {
  const { disk, backend } = member;
  const files = disk.copy(seededRandom(1));
  const store = backend.crash(backend.unsyncedCommits);
  return () => {
    for (const folder of FOLDERS) {
      for (const name of disk.list(folder)) disk.remove(join(folder, name));
      disk.reboot('all');
      for (const name of files.list(folder))
        disk.place(join(folder, name), files.content(join(folder, name)));
    }
    member.backend = store;
  };
}

/** Returns the element, which the test knows to exist. */
export function at<T>(items: readonly T[], index: number): T {
  const item = items[index];
  if (item === undefined) throw new Error(`there is no element ${index}`);
  return item;
}
