/** A client's retries can hide a crash of its server, so the tests check for one at the end. */
import type { Member } from '@kv/harness';

const LOG_TAIL_CHARS = 8_192;

/** Closes the member. Rejects if any of its processes exited before the test killed it. */
export async function closeExpectingNoCrash(member: Member): Promise<void> {
  await member.close();
  for (const { child, stderr } of member.processes) {
    if (child.killed && child.signalCode === 'SIGKILL') continue;
    const how = `exit code ${String(child.exitCode)}, signal ${String(child.signalCode)}`;
    throw new Error(
      `${member.program} exited by itself (${how}): ${stderr.slice(-LOG_TAIL_CHARS)}`,
    );
  }
}
