/** Carries settings that were given under the names of etcd 3.5 and 3.6 over to today's names, and warns about each. */
import { parseBool } from '@kv/base';
import { FORMER_FLAGS, type FormerFlag } from './flags/former.js';
import { invalid, type Note, type Problem } from './report.js';
import type { Settings } from './settings.js';

/**
 * Call this after the command line, the environment and the file have been read. If a setting was given under both
 * names, the new name wins.
 */
export function applyFormerSettings(settings: Settings, notes: Note[], problems: Problem[]): void {
  for (const flag of FORMER_FLAGS) {
    const text = settings.written(flag.name);
    if (text !== undefined) notes.push(carryOver(flag, text, settings));
  }
  // `--proxy=on` must be an error. If it were ignored, the intended proxy would start as a member and create a cluster
  // of its own.
  const proxy = settings.written('proxy');
  if (proxy === 'on' || proxy === 'readonly') {
    problems.push(
      invalid(`--proxy=${proxy} is not supported: use "etcd grpc-proxy" or "etcd gateway"`),
    );
  }
}

function carryOver({ name, successor }: FormerFlag, text: string, settings: Settings): Note {
  switch (successor.type) {
    case 'flag': {
      const isOverridden = settings.given(successor.flag.name);
      if (!isOverridden) settings.set(successor.flag, text);
      return renamedNote(name, `--${successor.flag.name}=${text}`, isOverridden);
    }
    case 'gate': {
      const isOn = parseBool(text) === true;
      const isOverridden = settings.gates.has(successor.gate);
      if (!isOverridden) settings.setGate(successor.gate, isOn);
      return renamedNote(name, `--feature-gates=${successor.gate}=${String(isOn)}`, isOverridden);
    }
    case 'none':
      return {
        level: 'warn',
        message: 'flag of an older etcd has no effect',
        fields: { flag: name, reason: successor.reason },
      };
  }
}

function renamedNote(flag: string, use: string, isOverridden: boolean): Note {
  const message = isOverridden
    ? 'flag of an older etcd is ignored, because its new name is set too'
    : 'flag of an older etcd has a new name';
  return { level: 'warn', message, fields: { flag, use } };
}
