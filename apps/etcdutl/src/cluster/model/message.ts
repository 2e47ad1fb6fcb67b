/**
 * Messages whose advice is data. A machine finds a problem, but only the command that the user ran knows how to word the remedy: in a shell on
 * that machine, or on the workstation with the cluster's folder.
 */
import { asArgument } from './env-file.js';
import { quoted } from './quoting.js';

export type Advice =
  /** A command for one member. `folder` is that member's folder or name, as the machine knows it. */
  | {
      readonly code: 'member-command';
      readonly verb: 'install' | 'start' | 'stop' | 'wipe';
      readonly folder: string;
      readonly flags: readonly string[];
    }
  /** A command for the cluster's folder. A real machine does not know its path, so `dir` is absent there. */
  | {
      readonly code: 'folder-command';
      readonly verb: string;
      readonly args: readonly string[];
      readonly dir?: string | undefined;
    }
  | { readonly code: 'machine-command'; readonly line: string }
  | { readonly code: 'by-place'; readonly onMachine: string; readonly onWorkstation: string };

export type Message = readonly (string | Advice)[];

/** The workstation's command that shows a message of the member `name`. */
export interface Reader {
  /** The cluster's folder, as the user has written it. */
  readonly dir: string;
  readonly name: string;
  /** Whether the member's machine is behind ssh. */
  readonly isRemote: boolean;
}

/** A template tag. It takes text, advice and other messages. */
export function say(
  texts: TemplateStringsArray,
  ...values: readonly (string | number | Advice | Message)[]
): Message {
  return texts
    .flatMap((text, index) => [text, ...[values[index] ?? ''].flat()])
    .map((part) => (typeof part === 'number' ? String(part) : part))
    .filter((part) => part !== '');
}

export const onMember = (
  verb: Extract<Advice, { code: 'member-command' }>['verb'],
  folder: string,
  ...flags: readonly string[]
): Advice => ({ code: 'member-command', verb, folder, flags });

export const onFolder = (
  verb: string,
  ...args: readonly string[]
): Extract<Advice, { code: 'folder-command' }> => ({
  code: 'folder-command',
  verb,
  args,
});

export const onMachine = (line: string): Advice => ({ code: 'machine-command', line });

export const byPlace = (onTheMachine: string, onWorkstation: string): Advice => ({
  code: 'by-place',
  onMachine: onTheMachine,
  onWorkstation,
});

const command = (...words: readonly string[]): string => `"kvutl cluster ${words.join(' ')}"`;

function wordAdvice(advice: Advice, reader: Reader | undefined): string {
  switch (advice.code) {
    case 'member-command': {
      const { verb, folder, flags } = advice;
      if (reader === undefined) return command(verb, quoted(folder), ...flags);
      if (verb === 'install') return command('apply', asArgument(reader.dir), ...flags);
      return command(verb, asArgument(reader.dir), reader.name, ...flags);
    }
    case 'folder-command': {
      const known = advice.dir === undefined ? 'DIR' : quoted(advice.dir);
      return command(advice.verb, reader ? asArgument(reader.dir) : known, ...advice.args);
    }
    case 'machine-command':
      return `"${advice.line}"${reader?.isRemote === true ? ' on that machine' : ''}`;
    case 'by-place':
      return reader === undefined ? advice.onMachine : advice.onWorkstation;
  }
}

/** Without a reader, the text is for a shell on the member's machine. */
export const wordFor = (message: Message, reader?: Reader): string =>
  message.map((part) => (typeof part === 'string' ? part : wordAdvice(part, reader))).join('');
