import { EngineLockTable } from './cluster/lock-table.js';
import type { Runtime } from '../support/runtime.js';
import type { Feature } from '../node/node-part.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { EngineBackend } from './engine-backend.js';
import { EngineStanding } from './engine-standing.js';
import { LeftData } from './left-data.js';

export const ENGINE: Feature = {
  providers: [
    EngineBackend,
    EngineStanding,
    LeftData,
    {
      provide: EngineLockTable,
      inject: [RESOLVED_OPTIONS, RUNTIME],
      useFactory: ({ locks }: ResolvedOptions, runtime: Runtime) =>
        new EngineLockTable(locks === 'best-effort', runtime),
    },
  ],
};
