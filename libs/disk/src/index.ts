export { disk, type DiskOptions } from './disk.js';
