import { Keyv } from 'keyv';

/** `npm run test:newest` has Keyv 6, whose differences the guide to the cache names. */
export const IS_KEYV_6 = 'serialization' in new Keyv();
