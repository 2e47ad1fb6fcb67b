/** Goal: each message about damage gives one remedy, and with `--autopilot` that is never a removal. */
import { noMetrics, silentLogger } from '@kv/base';
import { FaultyDisk } from '@kv/wal/testing';
import { expect, it, vi } from 'vitest';
import type { MemberId } from '../../ports/ids.js';
import { FindingFile } from './finding-file.js';
import { Findings } from './findings.js';

const SELF = 1n as MemberId;

it.each(['damaged', 'differs', 'rolled-back'] as const)('advises on a %s member', (kind) => {
  for (const isRepaired of [false, true]) {
    const finding = { kind, evidence: 'some evidence' };
    const log = vi.fn<typeof silentLogger.log>();
    new Findings(SELF, { ...silentLogger, log }, noMetrics, isRepaired).add(SELF, finding);
    const file = new FindingFile(new FaultyDisk(() => 0), '/member', SELF, isRepaired);
    for (const text of [JSON.stringify(log.mock.calls[0]?.[2]?.['hint']), file.describe(finding)]) {
      expect(text.includes('kvctl member remove')).toBe(!isRepaired);
    }
  }
});
