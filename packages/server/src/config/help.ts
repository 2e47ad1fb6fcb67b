/** Builds the texts that `--help` and a syntax error print. */
import { FEATURE_GATES } from './feature-gates.js';
import type { FlagSpec } from './flags/flag-spec.js';
import { FLAG_GROUPS } from './flags/table.js';

export const usage: string = `Usage:

  etcd [flags]
    Start an etcd server.

  etcd --version
    Show the version of etcd.

  etcd -h | --help
    Show the help information about etcd.

  etcd --config-file
    Path of a configuration file (YAML or JSON). With a file, all other flags and all variables are ignored.
    Durations in the file are whole nanoseconds (600000000000 for 10m); words like "10m" are for the command line only.
    --heartbeat-interval and --election-timeout are milliseconds in both.

  etcd --check-config [flags]
    Check the configuration and the files that it names, and exit without starting the member.

  etcd gateway
    Run the stateless pass-through TCP proxy.

  etcd grpc-proxy
    Run the stateless gRPC proxy.

`;

const ignoredText = (reason: string | undefined): string =>
  reason === undefined ? '' : ` Accepted and ignored: ${reason}.`;

/** Returns the flag's help text, followed by the sentences that the rest of its declaration implies. */
export function descriptionOf({ text, choices, min, allowsZero, noEffect }: FlagSpec): string {
  const values = choices === undefined ? '' : ` Values: ${choices.join(', ')}.`;
  const bound =
    min === undefined ? '' : ` Must be ${allowsZero === true ? '0 or ' : ''}at least ${min}.`;
  return `${text}${values}${bound}${ignoredText(noEffect)}`;
}

function describe(flag: FlagSpec): string {
  const gates = flag.type === 'gates' ? gateListing() : '';
  return `  --${flag.name} '${flag.default}'\n    ${descriptionOf(flag)}\n${gates}`;
}

/** Lists the feature gates, one per line, in etcd's format. */
function gateListing(): string {
  const lines = Array.from(
    FEATURE_GATES,
    ([name, { stage, default: value, noEffect }]) =>
      `    ${name}=true|false (${stage} - default=${String(value)})${ignoredText(noEffect)}\n`,
  );
  return lines.join('');
}

/** Returns the text that `--help` prints to stdout: every flag with its default and its description. */
export function flagListing(): string {
  const groups = FLAG_GROUPS.map(
    ({ heading, flags }) => `${heading}:\n${flags.map(describe).join('')}\n`,
  );
  return `\n${groups.join('')}CAUTION: the flags of the last group can break the guarantees of durability and consistency.\n`;
}
