/** The processes of a soak: three members and a follower with every feature on, and with seconds where the defaults have hours. */
import { readFileSync } from 'node:fs';
import { setDefaultCACertificates } from 'node:tls';
import { newKeyPair } from '@kv/age';
import { Cluster, type Member } from '@kv/harness';
import type { Sample } from './measures.js';

export const ROOT_USER = { name: 'root', password: 'soak' } as const;

const OF_ALL = [
  '--bcrypt-cost=4',
  '--auth-token-ttl=30',
  '--metrics=extensive',
  '--enable-console',
  '--snapshot-count=100',
  '--snapshot-catchup-entries=50',
  '--max-snapshots=2',
  '--max-wals=2',
  '--scrub-interval=20s',
  '--watch-progress-notify-interval=1s',
  '--backup-interval=5s',
  '--backup-full-interval=40s',
  '--backup-verify-interval=60s',
  '--backup-keep=2',
];

const OF_MEMBERS = [
  '--autopilot',
  '--step-aside',
  '--compression',
  '--revision-times=1s',
  '--idempotency-keys=10s',
  '--auto-compaction-retention=10s',
  '--corrupt-check-time=10s',
  '--compact-hash-check-time=10s',
  '--feature-gates=CompactHashCheck=true',
];

export function createCluster(): Promise<Cluster> {
  return Cluster.create({
    members: [{}, {}, { args: ['--io-threads=1'] }],
    args: OF_ALL,
    nodeArgs: ['--expose-gc', `--import=${new URL('probe.mjs', import.meta.url).href}`],
    tls: 'server',
    users: [ROOT_USER],
    hasNetworkFaults: true,
  });
}

/** Starts all processes, and returns the follower. The second member leaks `leak` in each round. */
export async function startSite(cluster: Cluster, leak: Sample | undefined): Promise<Member> {
  setDefaultCACertificates([readFileSync(cluster.authority.file)]);
  for (const member of cluster.members) {
    member.args = [
      ...member.args,
      ...OF_MEMBERS,
      `--backup-dir=${cluster.path('backups/plain')}`,
      `--audit-log=${cluster.path(`${member.name}.audit`)}`,
    ];
  }
  const leaking = cluster.member(1);
  if (leak) leaking.env = { KV_SOAK_LEAK: JSON.stringify({ ...leak, folder: leaking.dataDir }) };
  await cluster.start();
  const follower = await cluster.prepare({
    name: 'follower',
    args: [
      `--follow=${cluster.clientUrls.slice(0, 2).join()}`,
      `--follow-cacert=${cluster.authority.file}`,
      `--follow-user=${ROOT_USER.name}:${ROOT_USER.password}`,
      '--follow-history=20s',
      '--follow-check-interval=2s',
      '--follow-hash-interval=1m',
      '--storage-engine=sqlite',
      `--backup-dir=${cluster.path('backups/encrypted')}`,
      `--backup-recipient=${(await newKeyPair()).recipient}`,
    ],
  });
  await follower.start();
  return follower;
}
