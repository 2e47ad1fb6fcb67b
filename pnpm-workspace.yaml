packages:
  - proto
  - packages/*
  - apps/*
  - bench
  - examples
  - tests/harness
  - tests/simulator
  - tests
  - tests/tidy

# One version of each dependency for the whole workspace.
catalog:
  '@aws-sdk/client-s3': 3.1204.0
  '@arethetypeswrong/cli': 0.18.6
  '@bufbuild/buf': 1.76.0
  '@changesets/cli': 3.2.0
  '@grpc/grpc-js': 1.14.7
  '@grpc/proto-loader': 0.8.1
  '@harperfast/rocksdb-js': 2.18.0
  '@lezer/highlight': 1.2.5
  '@lezer/json': 1.0.3
  '@lezer/yaml': 1.1.0
  '@opentelemetry/api': 1.10.0
  '@opentelemetry/context-async-hooks': 3.2.0
  '@opentelemetry/otlp-transformer': 0.303.0
  '@opentelemetry/resources': 3.2.0
  '@opentelemetry/sdk-trace': 3.2.0
  '@peculiar/asn1-schema': 3.3.1
  '@peculiar/asn1-x509': 3.3.1
  '@types/better-sqlite3': ^9.6.0
  '@types/node': 26.6.13
  '@types/ws': 8.18.2
  '@typescript/native': npm:typescript@7.1.2
  '@vitest/expect': 5.1.2
  age-encryption: 0.4.0
  arktype: 3.0.11
  asn1js: 4.1.0
  axe-core: 4.14.2
  bcrypt: 6.0.0
  better-sqlite3: 13.3.0
  bullmq: 6.9.14
  classic-level: 3.0.0
  commander: 15.1.0
  croner: 11.2.3
  etcd3: 1.1.2
  fast-check: 5.0.1
  fs-native-extensions: 1.6.0
  immer: 11.2.28
  ioredis: 6.2.0
  jose: 6.3.3
  node-gyp-build: 4.8.4
  oxfmt: 0.86.0
  oxlint: 1.101.0
  oxlint-plugin-eslint: 1.100.0
  oxlint-tsgolint: 7.1.2003
  preact: 11.3.1
  prom-client: 15.1.3
  publint: 0.3.25
  puppeteer-core: 26.4.0
  rolldown: 1.6.0
  ts-proto: 2.23.11
  turbo: 2.11.20
  typedoc: 0.28.20
  typescript: npm:@typescript/typescript6@6.0.2
  uplot: 1.6.32
  valibot: 1.6.0
  vite: 8.4.6
  vitest: 5.1.2
  ws: 8.23.4
  yaml: 2.9.1
  zod: 4.7.4

# Install scripts are allowed one by one; none is needed: buf, turbo, bcrypt and better-sqlite3 ship their binaries in packages.
allowBuilds:
  '@bufbuild/buf': false
  bcrypt: false
  better-sqlite3: false
  classic-level: false
  msgpackr-extract: false
  protobufjs: false
  esbuild: false
  unrs-resolver: false

# The toolchain (scripts/toolchain.mjs) installs the one version that `packageManager` names; pnpm need not look for it.
pmOnFail: ignore
