/** The commands for users, roles and permissions. See `table.ts`. */
import type { CommandEntry } from '../context.js';
import { AUTHENTICATION, bool, string } from './table-parts.js';

export const authCommand: CommandEntry = {
  use: 'auth <enable or disable>',
  short: 'Enable or disable authentication. Use `etcdctl auth --help` to see subcommands',
  long: 'Enable or disable authentication',
  group: AUTHENTICATION,
  commands: [
    {
      use: 'enable',
      short: 'Enables authentication',
      load: async () => (await import('./auth.js')).enable,
    },
    {
      use: 'disable',
      short: 'Disables authentication',
      load: async () => (await import('./auth.js')).disable,
    },
    {
      use: 'status',
      short: 'Returns authentication status',
      load: async () => (await import('./auth.js')).status,
    },
    {
      use: 'can-i <get|put|delete|watch> <key> [range_end]',
      short: 'Checks whether the roles of a user permit an operation',
      flags: [
        string('as', 'the user to check (default: the user of --user)'),
        bool('prefix', 'all keys with this prefix'),
        bool('from-key', 'all keys that are greater than or equal to the given key'),
      ],
      load: async () => (await import('./can-i.js')).canI,
    },
  ],
};

export const userCommand: CommandEntry = {
  use: 'user <subcommand>',
  short: 'User related commands. Use `etcdctl user --help` to see subcommands',
  long: 'User related commands',
  group: AUTHENTICATION,
  commands: [
    {
      use: 'add <user name or user:password> [options]',
      short: 'Adds a new user',
      flags: [
        {
          name: 'interactive',
          type: 'bool',
          default: true,
          usage: 'Read password from stdin instead of interactive terminal',
        },
        string('new-user-password', 'Supply password from the command line flag'),
        bool('no-password', 'Create a user without password (CN based auth only)'),
      ],
      load: async () => (await import('./user.js')).add,
    },
    {
      use: 'delete <user name>',
      short: 'Deletes a user',
      load: async () => (await import('./user.js')).remove,
    },
    {
      use: 'get <user name> [options]',
      short: 'Gets detailed information of a user',
      flags: [bool('detail', 'Show permissions of roles granted to the user')],
      load: async () => (await import('./user.js')).get,
    },
    {
      use: 'list',
      short: 'Lists all users',
      load: async () => (await import('./user.js')).list,
    },
    {
      use: 'passwd <user name> [options]',
      short: 'Changes password of user',
      flags: [
        {
          name: 'interactive',
          type: 'bool',
          default: true,
          usage: 'If true, read password from stdin instead of interactive terminal',
        },
      ],
      load: async () => (await import('./user.js')).passwd,
    },
    {
      use: 'grant-role <user name> <role name>',
      short: 'Grants a role to a user',
      load: async () => (await import('./user.js')).grantRole,
    },
    {
      use: 'revoke-role <user name> <role name>',
      short: 'Revokes a role from a user',
      load: async () => (await import('./user.js')).revokeRole,
    },
  ],
};

export const roleCommand: CommandEntry = {
  use: 'role <subcommand>',
  short: 'Role related commands. Use `etcdctl role --help` to see subcommands',
  long: 'Role related commands',
  group: AUTHENTICATION,
  commands: [
    {
      use: 'add <role name>',
      short: 'Adds a new role',
      load: async () => (await import('./role.js')).add,
    },
    {
      use: 'delete <role name>',
      short: 'Deletes a role',
      load: async () => (await import('./role.js')).remove,
    },
    {
      use: 'get <role name>',
      short: 'Gets detailed information of a role',
      load: async () => (await import('./role.js')).get,
    },
    {
      use: 'list',
      short: 'Lists all roles',
      load: async () => (await import('./role.js')).list,
    },
    {
      use: 'grant-permission [options] <role name> <permission type> <key> [endkey]',
      short: 'Grants a key to a role',
      flags: [
        bool('prefix', 'grant a prefix permission'),
        bool(
          'from-key',
          'grant a permission of keys that are greater than or equal to the given key using byte compare',
        ),
      ],
      load: async () => (await import('./role.js')).grantPermission,
    },
    {
      use: 'revoke-permission <role name> <key> [endkey]',
      short: 'Revokes a key from a role',
      flags: [
        bool('prefix', 'revoke a prefix permission'),
        bool(
          'from-key',
          'revoke a permission of keys that are greater than or equal to the given key using byte compare',
        ),
      ],
      load: async () => (await import('./role.js')).revokePermission,
    },
  ],
};
