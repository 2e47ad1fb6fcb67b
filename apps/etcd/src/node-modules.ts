/**
 * Loads the modules of Node that every member needs. Node ships compiled code for them, which V8 rejects once one of its flags has changed.
 * So this file is imported before `heap.ts`.
 */
import 'node:async_hooks';
import 'node:child_process';
import 'node:crypto';
import 'node:fs';
import 'node:fs/promises';
import 'node:inspector/promises';
import 'node:net';
import 'node:os';
import 'node:perf_hooks';
import 'node:querystring';
import 'node:stream';
import 'node:stream/promises';
import 'node:timers/promises';
import 'node:tls';
import 'node:util';
import 'node:worker_threads';
import 'node:zlib';
