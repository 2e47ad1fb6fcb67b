/** Decodes Auth requests for the audit log: which users, roles and key ranges a request refers to. */
import type { Key, KeyRange } from '@kv/mvcc';
import { decodeAuthRequest, type AuthField } from '../../requests/auth-codec.js';
import { NO_SUBJECTS, type SubjectsReader } from '../../pipeline/audit/audit-rule.js';

/**
 * Returns a function that extracts the users, roles and key ranges from one type of Auth request. `field` is that
 * type's field number in `InternalRaftRequest`.
 */
export function authSubjects(field: AuthField): SubjectsReader {
  return (request) => {
    const command = decodeAuthRequest(field, request);
    if (command === undefined) return NO_SUBJECTS;
    // The decoder expects a login's log entry. It can read the client's request too, because both have the user name in field 1.
    if (command.type === 'authenticate') return { ranges: [], names: [command.user] };
    const { operation } = command;
    const names = [
      'name' in operation ? operation.name : '',
      'role' in operation ? operation.role : '',
    ];
    const given = 'permission' in operation ? operation.permission : operation;
    const ranges =
      given !== undefined && 'key' in given ? [rangeOfPermission(given.key, given.rangeEnd)] : [];
    return { ranges, names: names.filter((name) => name !== '') };
  };
}

function rangeOfPermission(key: Key, end: Key): KeyRange {
  if (end === '') return { type: 'single', key };
  return end === '\0' ? { type: 'from', start: key } : { type: 'range', start: key, end };
}
