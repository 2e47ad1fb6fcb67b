/** Reads the member list as `kvctl` prints it. */
import type { Member } from '@kv/harness';
import { expect } from 'vitest';

export interface Listed {
  readonly id: string;
  readonly name: string;
  readonly isLearner: boolean;
}

/** Returns the members in the order of their names. */
export async function listMembers(member: Member): Promise<readonly Listed[]> {
  const rows = (await member.kvctl('member', 'list')).trim().split('\n');
  return rows
    .map((row) => row.split(', '))
    .map(([id = '', , name = '', , , learner]) => ({ id, name, isLearner: learner === 'true' }))
    .toSorted((a, b) => a.name.localeCompare(b.name));
}

export async function expectVoters(member: Member, ...names: readonly string[]): Promise<void> {
  expect(await listMembers(member)).toMatchObject(
    names.map((name) => ({ name, isLearner: false })),
  );
}
