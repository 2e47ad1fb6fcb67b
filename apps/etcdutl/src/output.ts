/** What a command found, in the format that `--write-out` names. */
import { table } from '@kv/ctl/grammar';
import { ExitError } from '@kv/ctl/internal';
import type { Utility } from './utility.js';

const BAD_FEATURE = 4;

/** One value: its title in a table, its name in JSON and with `-w fields`, and how it looks. */
export interface Column {
  readonly title: string;
  readonly key: string;
  readonly field: string;
  readonly value: string | number;
  /** For people. Default: the value. */
  readonly text?: string;
}

export interface OutputFormat {
  print(columns: readonly Column[]): void;
}

/** An unknown format exits with code 4. As in etcdutl, a known format that cannot show the result fails only when that is printed. */
export function outputOf({ flags, io }: Utility): OutputFormat {
  const format = flags.string('write-out');
  const shown = ({ text, value }: Column): string => text ?? String(value);
  switch (format) {
    case 'simple':
      return {
        print: (columns) => {
          io.stdout(`${columns.map(shown).join(', ')}\n`);
        },
      };
    case 'json':
      return {
        print: (columns) => {
          const members = columns.map(({ key, value }) => [key, value] as const);
          io.stdout(`${JSON.stringify(Object.fromEntries(members))}\n`);
        },
      };
    case 'fields':
      return {
        print: (columns) => {
          for (const { field, value } of columns) io.stdout(`"${field}" : ${value}\n`);
        },
      };
    case 'table':
      return {
        print: (columns) => {
          io.stdout(
            table({ header: columns.map(({ title }) => title), rows: [columns.map(shown)] }),
          );
        },
      };
    case 'protobuf':
      return {
        print: () => {
          throw new ExitError(BAD_FEATURE, 'protobuf not supported as output format');
        },
      };
    default:
      throw new ExitError(BAD_FEATURE, 'unsupported output format');
  }
}
