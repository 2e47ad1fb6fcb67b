/** Declares the settings that etcd accepts only in the configuration file. Their names are internal: no flag or variable sets them. */

export const FILE_ONLY_FLAGS = [
  {
    name: 'client-cert-allowed-cn',
    type: 'list',
    default: '',
    file: 'client-transport-security.allowed-cn',
    text: 'List of common names. The certificate of a client must have one of them. If empty, any name is accepted.',
    fields: { clientTls: 'allowedCommonNames' },
  },
  {
    name: 'discovery-server-name',
    type: 'string',
    default: '',
    file: 'discovery-config.client.secure.server-name',
    text: 'Host name for which the certificate of the discovery service must be valid. If empty, the host of the endpoint is used.',
    fields: { tokenDiscovery: 'serverName' },
  },
  {
    name: 'discovery-auth-token',
    type: 'string',
    default: '',
    file: 'discovery-config.client.auth.token',
    text: 'Authentication token for the discovery service, instead of a user name and password. If empty, no token is sent.',
    fields: { tokenDiscovery: 'authToken' },
  },
] as const;
