import type { Feature } from '../../node/node-part.js';
import { NodeDisk } from './node-disk.js';
import { STORE_DISK } from '../../node/tokens.js';

export const DISK: Feature = { providers: [NodeDisk, { provide: STORE_DISK, useExisting: NodeDisk }] };
