/** Dumps everything that an SQLite database holds, so that tests can compare two databases. */
import { Buffer } from 'node:buffer';
import Database from 'better-sqlite3';

/**
 * Returns the schema, all rows, the data format and the application id as text. It uses its own read-only connection,
 * so the database may be open elsewhere.
 */
export function contentsOf(database: string): string {
  const connection = new Database(database, { readonly: true });
  const schema = connection.prepare('SELECT name, sql FROM sqlite_schema').all() as {
    readonly name: string;
    readonly sql: string | null;
  }[];
  const tables = schema.map(({ name }) =>
    name.startsWith('sqlite_') ? [] : connection.prepare(`SELECT * FROM "${name}"`).raw().all(),
  );
  const header = ['user_version', 'application_id'].map((name) => connection.pragma(name));
  connection.close();
  return JSON.stringify([header, schema, tables], (_, value: unknown) =>
    value instanceof Uint8Array ? Buffer.from(value).toString('hex') : value,
  );
}
